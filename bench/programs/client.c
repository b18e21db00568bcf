/* A UDP load generator that sends queries in batches and matches the answers by ID.
 *
 * client PORT FILE SECONDS SOCKETS WINDOW RCODE BLOCK
 *
 * FILE contains DNS messages, each with a two-byte length prefix. The client keeps WINDOW queries in
 * flight. With BLOCK 1 it sleeps while it waits, otherwise it polls. Prints its results as JSON. A
 * good answer has QR, no TC, the expected RCODE, and at least one record if that RCODE is 0.
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { BATCH = 64, OCTETS = 1500, IDS = 65536, SECOND = 1000000000, STALL_NS = SECOND };

typedef unsigned long long ns_t;

struct peer {
    int fd;
    unsigned next;
    unsigned char *in_flight; /* indexed by query ID */
};

static unsigned char *messages;
static size_t *starts, message_count, message_next;
static unsigned long long sent, answered, good;
static unsigned expected;

static unsigned char out[BATCH][OCTETS], in[BATCH][OCTETS];

static void fail(const char *what) {
    perror(what);
    exit(1);
}

static ns_t now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return (ns_t)time.tv_sec * SECOND + (ns_t)time.tv_nsec;
}

static void read_messages(const char *path) {
    FILE *file = fopen(path, "rb");
    if (!file || fseek(file, 0, SEEK_END)) fail(path);
    long size = ftell(file);
    rewind(file);
    messages = malloc((size_t)size + 1);
    if (!messages || fread(messages, 1, (size_t)size, file) != (size_t)size) fail(path);
    fclose(file);
    starts = malloc(sizeof *starts * ((size_t)size / 14 + 2));
    for (size_t at = 0; at + 2 <= (size_t)size; at += 2 + (size_t)(messages[at] << 8 | messages[at + 1]))
        starts[message_count++] = at;
    if (!message_count) fail("no messages");
}

/* Send `count` queries; those that do not fit into the socket buffer are lost. */
static void ask(struct peer *peer, unsigned count) {
    struct mmsghdr headers[BATCH];
    struct iovec parts[BATCH];
    while (count) {
        unsigned some = count < BATCH ? count : BATCH;
        memset(headers, 0, some * sizeof *headers);
        for (unsigned i = 0; i < some; i++) {
            size_t at = starts[message_next];
            size_t size = (size_t)(messages[at] << 8 | messages[at + 1]);
            if (++message_next == message_count) message_next = 0;
            memcpy(out[i], messages + at + 2, size);
            unsigned id = (peer->next + i) % IDS;
            peer->in_flight[id] = 1;
            out[i][0] = (unsigned char)(id >> 8);
            out[i][1] = (unsigned char)id;
            parts[i] = (struct iovec){out[i], size};
            headers[i].msg_hdr.msg_iov = &parts[i];
            headers[i].msg_hdr.msg_iovlen = 1;
        }
        peer->next += some;
        sent += some;
        count -= some;
        for (unsigned first = 0; first < some;) {
            int done = sendmmsg(peer->fd, headers + first, some - first, 0);
            if (done < 0 && errno != ECONNREFUSED && errno != EAGAIN && errno != ENOBUFS) fail("send");
            first += done > 0 ? (unsigned)done : 1;
        }
    }
}

/* Read the available packets; return how many of them answer our queries. */
static unsigned read_answers(struct peer *peer) {
    struct mmsghdr headers[BATCH];
    struct iovec parts[BATCH];
    memset(headers, 0, sizeof headers);
    for (int i = 0; i < BATCH; i++) {
        parts[i] = (struct iovec){in[i], OCTETS};
        headers[i].msg_hdr.msg_iov = &parts[i];
        headers[i].msg_hdr.msg_iovlen = 1;
    }
    int count = recvmmsg(peer->fd, headers, BATCH, MSG_DONTWAIT, NULL);
    if (count < 0) {
        if (errno != EAGAIN && errno != EINTR && errno != ECONNREFUSED) fail("receive");
        return 0;
    }
    unsigned matched = 0;
    for (int i = 0; i < count; i++) {
        unsigned char *reply = in[i];
        if (headers[i].msg_len < 12) continue;
        unsigned char *slot = &peer->in_flight[reply[0] << 8 | reply[1]];
        if (!*slot) continue;
        *slot = 0;
        matched++;
        unsigned code = reply[3] & 15, whole = (reply[2] & 0x82) == 0x80;
        good += whole && code == expected && (code || reply[6] || reply[7]);
    }
    answered += matched;
    return matched;
}

static void forget(struct peer *peer) {
    memset(peer->in_flight, 0, IDS * sizeof *peer->in_flight);
}

static void closed_loop(struct peer *peers, unsigned sockets, unsigned window, ns_t end, int block) {
    struct pollfd *polled = calloc(sockets, sizeof *polled);
    for (unsigned i = 0; i < sockets; i++) {
        polled[i] = (struct pollfd){peers[i].fd, POLLIN, 0};
        ask(&peers[i], window / sockets);
    }
    ns_t last = now(), time;
    while ((time = now()) < end) {
        unsigned seen = 0;
        for (unsigned i = 0; i < sockets; i++) {
            unsigned count = read_answers(&peers[i]);
            if (count) ask(&peers[i], count);
            seen += count;
        }
        if (seen) last = time;
        else if (time - last > STALL_NS) {
            for (unsigned i = 0; i < sockets; i++) {
                forget(&peers[i]);
                ask(&peers[i], window / sockets);
            }
            last = time;
        } else if (block) poll(polled, sockets, 10);
    }
    free(polled);
}

int main(int count, char **words) {
    if (count != 8) {
        fprintf(stderr, "client PORT FILE SECONDS SOCKETS WINDOW RCODE BLOCK\n");
        return 2;
    }
    read_messages(words[2]);
    unsigned sockets = (unsigned)atoi(words[4]), window = (unsigned)atoi(words[5]);
    expected = (unsigned)atoi(words[6]);
    struct sockaddr_in server = {.sin_family = AF_INET, .sin_port = htons((unsigned short)atoi(words[1]))};
    server.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    struct peer *peers = calloc(sockets, sizeof *peers);
    for (unsigned i = 0; i < sockets; i++) {
        int buffer_bytes = 4 << 20;
        peers[i].fd = socket(AF_INET, SOCK_DGRAM, 0);
        setsockopt(peers[i].fd, SOL_SOCKET, SO_RCVBUF, &buffer_bytes, sizeof buffer_bytes);
        if (connect(peers[i].fd, (struct sockaddr *)&server, sizeof server)) fail("connect");
        peers[i].in_flight = calloc(IDS, sizeof *peers[i].in_flight);
        if (!peers[i].in_flight) fail("memory");
    }
    ns_t begin = now(), end = begin + (ns_t)(atof(words[3]) * SECOND);
    closed_loop(peers, sockets, window, end, atoi(words[7]));
    double seconds = (double)(now() - begin) / SECOND;
    for (ns_t last = now() + SECOND / 2; now() < last && answered < sent;)
        for (unsigned i = 0; i < sockets; i++) read_answers(&peers[i]);
    struct rusage used;
    getrusage(RUSAGE_SELF, &used);
    printf("{\"sent\": %llu, \"answered\": %llu, \"good\": %llu, \"seconds\": %.9f, \"cpu_seconds\": %.6f}\n",
           sent, answered, good, seconds,
           (double)(used.ru_utime.tv_sec + used.ru_stime.tv_sec) +
               (double)(used.ru_utime.tv_usec + used.ru_stime.tv_usec) / 1e6);
    return 0;
}
