#include "server/script/sha1.h"

#include <openssl/sha.h>

void sha1_hex(struct bytes data, char hex[SHA1_HEX + 1])
{
    static const char digits[] = "0123456789abcdef";
    unsigned char digest[SHA_DIGEST_LENGTH];
    SHA1((const unsigned char *)data.data, data.len, digest);
    for (int i = 0; i < SHA_DIGEST_LENGTH; i++) {
        hex[2 * i] = digits[digest[i] >> 4];
        hex[2 * i + 1] = digits[digest[i] & 15];
    }
    hex[SHA1_HEX] = '\0';
}

void sha1_hex_cached(struct bytes data, char hex[SHA1_HEX + 1])
{
    enum { TEXT_MAX = 1000, PLACES = 8 };
    /* Indexed by length, because scripts that are used in turn mostly differ in length. */
    static thread_local struct {
        size_t len;
        char text[TEXT_MAX], hex[SHA1_HEX + 1];
    } recent[PLACES];
    if (data.len == 0 || data.len > TEXT_MAX) {
        sha1_hex(data, hex);
        return;
    }
    size_t at = data.len % PLACES;
    if (recent[at].len != data.len || memcmp(recent[at].text, data.data, data.len) != 0) {
        sha1_hex(data, recent[at].hex);
        memcpy(recent[at].text, data.data, data.len);
        recent[at].len = data.len;
    }
    memcpy(hex, recent[at].hex, SHA1_HEX + 1);
}
