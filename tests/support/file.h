/* Files and folders. The test fails where one cannot be read or written. */
#ifndef TESTS_SUPPORT_FILE_H
#define TESTS_SUPPORT_FILE_H

#include <stddef.h>

/* The whole file, with a zero byte after it; NULL where there is no file. The text lives until the
 * test's process ends. len may be NULL. */
char *file_read(const char *path, size_t *len);
void file_write(const char *path, const void *data, size_t len);
void file_write_text(const char *path, const char *text);
void file_append(const char *path, const void *data, size_t len);
void file_truncate(const char *path, long len);
/* Inverts all bits of the byte at the offset; a negative offset counts from the end. */
void file_flip(const char *path, long offset);
void file_copy(const char *from, const char *to);
long file_size(const char *path); /* -1 where there is no file */
bool file_exists(const char *path);
/* The path of the first file found in the folder, or in a folder below it, whose name ends with
 * name_end; NULL where there is none. */
char *file_find(const char *folder, const char *name_end);
void folder_make(const char *path);   /* does nothing where it exists */
void folder_remove(const char *path); /* with everything in it; does nothing where there is none */

#endif
