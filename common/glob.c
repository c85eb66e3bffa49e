/* Every element of a pattern except the star matches exactly one byte. So once a later star has
 * been reached, an earlier one never needs to match more. When the elements after the last star do
 * not match, that star matches one byte more and they are tried again. All that must be remembered
 * is the position of the last star.
 *
 * Some details are as in Redis: a class without "]" ends with the pattern; in a class the byte
 * after "x-" is the end of a range even if it is "]"; a star does not match an empty text. */
#include "common/glob.h"

#include <ctype.h>

struct matcher {
    struct bytes pattern;
    bool ignore_case;
};

static unsigned char glob_fold_case(const struct matcher *matcher, char c)
{
    return (unsigned char)(matcher->ignore_case ? tolower((unsigned char)c) : (unsigned char)c);
}

/* Whether the class whose "[" is at *at contains c. Moves *at past the class. */
static bool glob_class_has(const struct matcher *matcher, size_t *at, char c)
{
    const char *data = matcher->pattern.data;
    size_t len = matcher->pattern.len, i = *at + 1;
    unsigned char wanted = glob_fold_case(matcher, c);
    bool negated = i < len && data[i] == '^', found = false;
    if (negated)
        i++;
    while (i < len && data[i] != ']') {
        unsigned char first = glob_fold_case(matcher, data[i]), last = first;
        if (data[i] == '\\' && len - i >= 2) {
            first = last = glob_fold_case(matcher, data[i + 1]);
            i += 2;
        } else if (len - i >= 3 && data[i + 1] == '-') {
            last = glob_fold_case(matcher, data[i + 2]);
            i += 3;
        } else {
            i++;
        }
        if (first > last) {
            unsigned char swap = first;
            first = last;
            last = swap;
        }
        found |= wanted >= first && wanted <= last;
    }
    *at = i < len ? i + 1 : len;
    return found != negated;
}

/* Whether the element at *at, which is not a star, matches c. Moves *at past the element. */
static bool glob_element_matches(const struct matcher *matcher, size_t *at, char c)
{
    const char *data = matcher->pattern.data;
    if (data[*at] == '[')
        return glob_class_has(matcher, at, c);
    if (data[*at] == '?') {
        ++*at;
        return true;
    }
    if (data[*at] == '\\' && *at + 1 < matcher->pattern.len)
        ++*at;
    return glob_fold_case(matcher, data[(*at)++]) == glob_fold_case(matcher, c);
}

bool glob_matches(struct bytes pattern, struct bytes text, bool ignore_case)
{
    const struct matcher matcher = { pattern, ignore_case };
    size_t at = 0, pos = 0, star = 0, star_pos = 0;
    bool starred = false;
    if (text.len == 0)
        return pattern.len == 0;
    while (pos < text.len) {
        if (at < pattern.len && pattern.data[at] == '*') {
            starred = true;
            star = ++at;
            star_pos = pos;
            if (at == pattern.len)
                return true;
        } else if (at < pattern.len && glob_element_matches(&matcher, &at, text.data[pos])) {
            pos++;
        } else if (starred) {
            at = star;
            pos = ++star_pos;
        } else {
            return false;
        }
    }
    while (at < pattern.len && pattern.data[at] == '*')
        at++;
    return at == pattern.len;
}

bool glob_is_pattern(struct bytes pattern)
{
    for (size_t i = 0; i < pattern.len; i++)
        if (strchr("*?[\\", pattern.data[i]) && pattern.data[i] != '\0')
            return true;
    return false;
}
