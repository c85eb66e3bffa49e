/* The operator `=~` of filters, for search.c. Patterns have the syntax of PCRE2, in UTF-8. */
#ifndef SERVER_JSON_REGEX_H
#define SERVER_JSON_REGEX_H

#include "server/json/search.h"

/* Sets *matches to whether the pattern matches a part of the subject; both are strings. The work is
 * charged to the search. False, with the search's error set: the pattern is invalid, or a limit was
 * reached. */
bool json_regex_match(
    struct json_search *search, struct json pattern, struct json subject, bool *matches);
/* Frees what json_regex_match has stored in search->regex. */
void json_regex_free(struct json_regex *regex);

#endif
