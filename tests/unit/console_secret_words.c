/* Which words of a command line are passwords. */
#include "common/words.h"
#include "console/client/secret_words.h"
#include <criterion/criterion.h>

Test(console_secret_words, passwords_are_found)
{
    static const struct {
        const char *line, *shown;
    } rows[] = {
        { "-a word -p 7001 status", "-a * -p 7001 status" },
        { "--password-file secrets -u redis://ann:word@a:1 exec GET a",
            "--password-file secrets -u * exec GET a" },
        { "-u redis://a:1 config set maxmemory 1gb", "-u redis://a:1 config set maxmemory 1gb" },
        { "config set masterauth word --rewrite", "config set masterauth * --rewrite" },
        { "call CONFIG SET RequirePass word", "call CONFIG SET RequirePass *" },
        { "exec auth ann word", "exec auth * *" },
        { "exec MIGRATE a 1 b 0 9 AUTH2 ann word", "exec MIGRATE a 1 b 0 9 AUTH2 ann *" },
        { "exec migrate a 1 b 0 9 auth2 ann word", "exec migrate a 1 b 0 9 auth2 ann *" },
        { "config set masterauth --at 7001 word", "config set masterauth * * *" },
        { "config set masterauth two words", "config set masterauth * *" },
        { "config set --at 7001 masterauth --yes word", "config set --at 7001 masterauth * *" },
        { "exec ACL SETUSER ann on >word", "exec ACL SETUSER ann on *" },
        { "rolling redis-cli --pass word -aword ping", "rolling redis-cli --pass * * ping" },
        { "rolling env REDISCLI_AUTH=word A=b true", "rolling env * A=b true" },
        { "rolling sh -c 'redis-cli -a word ping'", "rolling sh -c *" },
        { "rolling redis-server --requirepass word --port 1",
            "rolling redis-server --requirepass * --port 1" },
        { "rolling restart --password=word", "rolling restart *" },
        { "rolling sshpass -p word ssh", "rolling sshpass * * ssh" },
        { "rolling ssh a 'redis-cli config set masterauth word'", "rolling ssh a *" },
        { "rolling ssh a 'cd; PASSWORD=word restart'", "rolling ssh a *" },
        { "rolling ssh a 'redis-cli acl setuser ann \\>word'", "rolling ssh a *" },
        { "rolling ssh a 'restart >log'", "rolling ssh a restart >log" },
        { "import ann:word@a:1 b:1@10001", "import * b:1@10001" },
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct words words;
        struct buffer shown = {};
        cr_assert(words_split(bytes_of(rows[i].line), &words));
        for (size_t w = 0; w < words.count; w++) {
            struct bytes word =
                secret_words_is_hidden(words.items, w) ? BYTES("*") : words.items[w];
            buffer_printf(&shown, "%s%.*s", w > 0 ? " " : "", (int)word.len, word.data);
        }
        buffer_terminate(&shown);
        cr_expect_str_eq(shown.data, rows[i].shown);
        buffer_free(&shown);
        words_free(&words);
    }
}

Test(console_secret_words, a_command_to_confirm_loses_only_its_passwords)
{
    static const char *const rows[][2] = {
        /* NULL: all is shown */
        { "kubectl -n auth delete pod a", NULL },
        { "ssh a \"cp -a /data /old && systemctl restart redis\"", NULL },
        { "ssh -o PasswordAuthentication=no -l compass a restart >log", NULL },
        { "docker compose -p oauth restart a", NULL },
        { "rsync -avz a b", NULL },
        { "sh -c \"cp -a b c\"", NULL },
        { "sshpass -p compass ssh a", "sshpass -p SECRET ssh a" },
        { "sshpass -pword ssh a", "sshpass SECRET ssh a" },
        { "/bin/sshpass -v -p word ssh a", "/bin/sshpass -v -p SECRET ssh a" },
        { "env PASSWORD=word restart", "env SECRET restart" },
        { "ssh a restart -a word", "ssh a restart -a SECRET" },
        { "ssh a redis-cli -h docker -a word", "ssh a redis-cli -h docker -a SECRET" },
        { "ssh a redis-cli -c auth word", "ssh a redis-cli -c auth SECRET" },
        { "ssh a r acl setuser ann >word", "ssh a r acl setuser ann SECRET" },
        { "r acl setuser service on >word", "r acl setuser service on SECRET" },
        { "ssh a server --user default on >word", "ssh a server --user default on SECRET" },
        { "ssh a r.sh -c auth word", "ssh a r.sh -c auth SECRET" },
        { "ssh a 'cp -a b c; redis-cli -a word ping'", "ssh a SECRET" },
        { "ssh a 'echo masterauth word >>conf'", "ssh a SECRET" },
        { "ssh a 'sshpass -p word ssh b'", "ssh a SECRET" },
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct words words;
        struct buffer shown = {};
        cr_assert(words_split(bytes_of(rows[i][0]), &words));
        bool any = secret_words_write(words.items, words.count, words_quote, &shown);
        buffer_terminate(&shown);
        cr_expect_str_eq(shown.data, rows[i][rows[i][1] != NULL]);
        cr_expect_eq(any, rows[i][1] != NULL, "%s", rows[i][0]);
        buffer_free(&shown);
        words_free(&words);
    }
}

Test(console_secret_words, messages_lose_only_what_may_be_a_password)
{
    static const char *const rows[][3] = {
        { "-a node status", "no node answers", "no node answers" },
        { "add a:1@10001", "\"a:1@10001\" is wrong", "\"a:1@10001\" is wrong" },
        { "-a 'a\"b' 'a\"b'", "unknown command \"a\"b\"; see \"help\"",
            "unknown command \"*\"; see \"help\"" },
        { "exec acl setuser u (>word)", "modifier '(>word)': Syntax", "modifier '*': Syntax" },
        { "exec ACL SETUSER u 'on >word'", "modifier 'on >word': no", "modifier '*': no" },
        { "exec ACL SETUSER u (~a >word +get)", "in '(~a >word +get)'", "in '(~a * +get)'" },
        { "exec ACL SETUSER u (>word +get)", "in '(>word +get)'", "in '* +get)'" },
        { "exec ACL SETUSER u (+nothing)", "in '(+nothing)'", "in '(+nothing)'" },
        { "--at redis://:a,b@c", "no \"redis://:a\" or \"b@c\"", "no \"*\" or \"*\"" },
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct words words;
        char message[100];
        cr_assert(words_split(bytes_of(rows[i][0]), &words));
        strcpy(message, rows[i][1]);
        secret_words_hide(message, words.items, words.count);
        cr_expect_str_eq(message, rows[i][2]);
        words_free(&words);
    }
}
