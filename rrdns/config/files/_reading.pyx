"""Reads many small files in one call.

`rrdns.config.files.reading.read_small` documents the interface. Anything but a small regular file
without a byte-order mark is skipped and left to the Python code, which also reports all errors.
"""

from cpython.bytes cimport PyBytes_AS_STRING, PyBytes_FromStringAndSize, PyBytes_GET_SIZE
from libc.stdint cimport int64_t, uint8_t
from libc.stdlib cimport free, malloc, realloc
from libc.string cimport strlen

cdef extern from "Python.h":
    bytes PyUnicode_EncodeFSDefault(object)

cdef extern from "<fcntl.h>" nogil:
    int O_RDONLY, O_CLOEXEC, O_NONBLOCK
    int open(const char *path, int flags)
    int POSIX_FADV_WILLNEED
    int posix_fadvise(int descriptor, int64_t offset, int64_t size, int advice)

cdef extern from "<unistd.h>" nogil:
    Py_ssize_t read(int descriptor, void *into, size_t size)
    int close(int descriptor)

cdef extern from "<sys/stat.h>" nogil:
    cdef struct timespec:
        int64_t tv_sec
        int64_t tv_nsec
    cdef struct stat_t "stat":
        unsigned long long st_dev
        unsigned long long st_ino
        unsigned int st_mode
        int64_t st_size
        timespec st_mtim
    int fstat(int descriptor, stat_t *found)
    bint S_ISREG(unsigned int mode)

cdef enum:
    # Files open at once: enough to keep the disk busy, while leaving descriptors for connections.
    MOST_OPEN = 64

cdef struct file_t:
    const char *path
    Py_ssize_t start        # offset of the content in the buffer; -1 if the file is skipped
    int descriptor
    stat_t at

cdef struct buffer_t:
    uint8_t *octets
    Py_ssize_t size
    Py_ssize_t capacity


def read_small(object paths, Py_ssize_t most, type stamp):
    cdef list encoded = [PyUnicode_EncodeFSDefault(each) for each in paths], found = []
    cdef Py_ssize_t count = len(encoded), number, first = 0, end
    cdef bytes path
    cdef buffer_t contents
    cdef file_t *file
    cdef file_t *files = <file_t *> malloc((count + 1) * sizeof(file_t))
    contents.octets, contents.size, contents.capacity = NULL, 0, 0
    if files == NULL:
        raise MemoryError
    try:
        for number in range(count):
            path = encoded[number]
            files[number].path = PyBytes_AS_STRING(path)
            files[number].start = 0 if <Py_ssize_t> strlen(path) == PyBytes_GET_SIZE(path) else -1
        with nogil:
            while first < count:
                end = min(first + MOST_OPEN, count)
                for number in range(first, end):
                    if files[number].start == 0:
                        open_one(&files[number], most)
                for number in range(first, end):
                    if files[number].start == 0:
                        read_one(&files[number], &contents)
                first = end
        for number in range(count):
            file = &files[number]
            if file.start < 0:
                found.append(None)
                continue
            at = tuple.__new__(stamp, (
                file.at.st_dev,
                file.at.st_ino,
                file.at.st_size,
                file.at.st_mtim.tv_sec * 1000000000 + file.at.st_mtim.tv_nsec,
            ))
            found.append((
                at,
                PyBytes_FromStringAndSize(
                    <const char *> contents.octets + file.start, file.at.st_size
                ),
            ))
        return found
    finally:
        free(files)
        free(contents.octets)


cdef void open_one(file_t *file, Py_ssize_t most) noexcept nogil:
    """Open a small regular file and start read-ahead; mark any other file as skipped."""
    # O_NONBLOCK: a FIFO without a writer must not block here while other files are open.
    file.descriptor = open(file.path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
    if (
        file.descriptor < 0
        or fstat(file.descriptor, &file.at)
        or not S_ISREG(file.at.st_mode)
        or file.at.st_size > most
    ):
        if file.descriptor >= 0:
            close(file.descriptor)
        file.start = -1
        return
    posix_fadvise(file.descriptor, 0, 0, POSIX_FADV_WILLNEED)


cdef void read_one(file_t *file, buffer_t *contents) noexcept nogil:
    """Append a file's content to the buffer, or mark the file as skipped; then close it."""
    cdef Py_ssize_t size = file.at.st_size
    # Ask for one extra byte, to detect a file that has grown since fstat.
    if (
        has_space(contents, size + 1)
        and read(file.descriptor, contents.octets + contents.size, size + 1) == size
        and (size == 0 or not is_mark(contents.octets[contents.size]))
    ):
        file.start = contents.size
        contents.size += size
    else:
        file.start = -1
    close(file.descriptor)


cdef inline bint is_mark(uint8_t octet) noexcept nogil:
    """Return whether a byte can be the first of a byte-order mark."""
    return octet == 0xEF or octet == 0xFE or octet == 0xFF


cdef bint has_space(buffer_t *contents, Py_ssize_t size) noexcept nogil:
    cdef Py_ssize_t wanted = contents.size + size
    cdef uint8_t *octets
    if wanted > contents.capacity:
        wanted *= 2
        octets = <uint8_t *> realloc(contents.octets, wanted)
        if octets == NULL:
            return False
        contents.octets, contents.capacity = octets, wanted
    return True
