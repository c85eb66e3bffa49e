/* Scripts of commands that are sent to the server under test and to the references: Valkey 9.1, if
 * `make deps` has fetched it, and redis-server 7.0. Each reply must equal that of a reference, so a
 * difference between the references is not a failure. To save time, only the run in RESP3 has both
 * references; the one in RESP2 has redis-server.
 *
 * A script has one command in each line, quoted as in redis-cli. Empty lines and lines that begin
 * with # are skipped. Words with @ before the command change how it is sent or compared:
 *
 *   @unordered @deep @pairs @names @shape @type @fields A,B @field-names @near N @ignore
 *                    allow differences between the replies: see normalize.h
 *   @save NAME       saves the text of the reply as a variable. In later words, $NAME is the value
 *                    from the same server and $NAME~ the value from another one. In replies the
 *                    value is replaced by <NAME> before they are compared.
 *   @until TEXT      repeats the command until the reply is TEXT (`:0`, `+OK`), up to 30 s
 *   @silent          reads no reply
 *   @pushed N        sends nothing (the rest of the line is a comment), and reads N replies that
 *                    the server sends by itself
 *   @replies N       reads N replies and compares them together
 *   @closed          compares all replies up to the end of the connection, which the server must
 *                    close
 *   @raw             sends the rest of the line as it is, with \r \n \xHH replaced
 *
 * These stand alone in their line:
 *
 *   @client N        sends the following commands through connection N, from 0 to 9
 *   @blocked N       waits until N clients are blocked on all servers (INFO's blocked_clients)
 *   @reply           compares the reply to an earlier @silent command
 *   @resp N          ends the script here, except with version N of the protocol
 *
 * And these stand at the beginning of the script:
 *
 *   @config LINE         adds a line to the redis.conf of all servers
 *   @redis-config LINE   adds a line to the redis.conf of the references only
 *   @standalone          starts the servers without a cluster
 *   @reference valkey    compares with Valkey only, and skips the test where that is missing
 *   @reference redis     compares with redis-server only: Valkey sends another number of replies
 *
 * The variables $port, $bus (the bus port), $id (the node's ID) and $folder are set from the
 * start. */
#ifndef TESTS_SUPPORT_SCRIPT_H
#define TESTS_SUPPORT_SCRIPT_H

/* Starts the servers and runs a script with version 2 or 3 of the protocol. Prints each
 * difference; the test fails where there is one. */
void script_run(const char *path, int protocol);

/* Reads the table of known differences, which script_run then accepts. Each line of the file is
 * "COMMAND PATTERN | reason", where * in the pattern matches anything. A line that begins
 * with "valkey: " is accepted only in runs without Valkey. The pattern "reply TEXT" matches the
 * reply of redis-server instead of the command. */
void script_load_differences(const char *path);

#endif
