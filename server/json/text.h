/* JSON as text (RFC 8259): the parser and the serializer. Bytes above 127 are kept as they are, and
 * are not checked. Any thread may call these functions. */
#ifndef SERVER_JSON_TEXT_H
#define SERVER_JSON_TEXT_H

#include "common/buffer.h"
#include "common/error.h"
#include "server/type/json.h"

/* Parses one value, with optional space around it. *depth, unless it is NULL, gets the number of
 * nested containers. Returns JSON_NONE, with error set, if the text is invalid or exceeds a limit
 * of type/json.h. Of members with the same name, the last value is kept. */
struct json json_parse(struct bytes text, unsigned *depth, struct error *error);
/* For paths: parses the number, true, false, null, or string in single or double quotes that begins
 * at text.data[*at], and moves *at past it. Errors are as above. */
struct json json_parse_literal(struct bytes text, size_t *at, struct error *error);

/* The string with these bytes. */
struct json json_escape(struct bytes plain);
size_t json_escaped_size(struct bytes plain); /* of its stored text, in bytes */
/* The bytes of a string. They are in *string, or in `scratch`, which is overwritten. */
struct bytes json_unescape(const struct json *string, struct buffer *scratch);
size_t json_unescaped_len(struct json string);

enum { JSON_WRITE_SLACK = 32 };

/* Writes json_size(value) bytes, without spaces. `out` must have room for JSON_WRITE_SLACK more. */
void json_write(char *out, struct json value);
/* The same at the end of a buffer. */
void json_write_buffer(struct buffer *out, struct json value);

struct json_format {
    struct bytes indent;  /* before a child, once for each level */
    struct bytes newline; /* after a child, and after an opening bracket */
    struct bytes space;   /* after a colon */
};

/* Appends the value to a buffer. False: that would exceed JSON_SIZE_MAX; a part was appended. */
bool json_write_formatted(struct buffer *out, struct json value, const struct json_format *format);

#endif
