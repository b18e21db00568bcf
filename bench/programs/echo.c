/* The baseline server: it only receives and sends packets, to show the cost of the kernel.
 *
 * echo PORT WORKERS
 *
 * The buffers are an odd number of cache lines apart, so that they do not evict each other.
 *
 * Sets QR and AA in each query and sends it back without copying, padded by the size of three A
 * records. Each worker is a process with its own socket on the port.
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { BATCH = 64, OCTETS = 1088, RECORDS = 3, RECORD_OCTETS = 16, RECEIVE_OCTETS = 4 << 20 };

static unsigned char buffers[BATCH][OCTETS];
static struct sockaddr_in clients[BATCH];
static struct iovec parts[BATCH];
static struct mmsghdr headers[BATCH];

static int bound(unsigned short port) {
    int one = 1, buffer_bytes = RECEIVE_OCTETS, fd = socket(AF_INET, SOCK_DGRAM, 0);
    struct sockaddr_in own = {.sin_family = AF_INET, .sin_port = htons(port)};
    own.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &one, sizeof one);
    if (setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &buffer_bytes, sizeof buffer_bytes))
        setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &buffer_bytes, sizeof buffer_bytes);
    if (bind(fd, (struct sockaddr *)&own, sizeof own)) {
        perror("bind");
        exit(1);
    }
    return fd;
}

int main(int count, char **words) {
    if (count != 3) {
        fprintf(stderr, "echo PORT WORKERS\n");
        return 2;
    }
    for (int worker = 1; worker < atoi(words[2]); worker++)
        if (!fork()) break;
    int fd = bound((unsigned short)atoi(words[1]));
    for (int i = 0; i < BATCH; i++) {
        headers[i].msg_hdr.msg_iov = &parts[i];
        headers[i].msg_hdr.msg_iovlen = 1;
        headers[i].msg_hdr.msg_name = &clients[i];
    }
    for (;;) {
        for (int i = 0; i < BATCH; i++) {
            parts[i] = (struct iovec){buffers[i], OCTETS};
            headers[i].msg_hdr.msg_namelen = sizeof clients[i];
        }
        int received = recvmmsg(fd, headers, BATCH, MSG_WAITFORONE, NULL);
        if (received <= 0) continue;
        for (int i = 0; i < received; i++) {
            unsigned char *reply = buffers[i];
            size_t size = headers[i].msg_len, more = RECORDS * RECORD_OCTETS;
            if (size < 12 || size + more > OCTETS) more = 0;
            reply[2] |= 0x84;
            reply[7] = RECORDS;
            memset(reply + size, 0, more);
            parts[i].iov_len = size + more;
        }
        for (int first = 0; first < received;) {
            int sent = sendmmsg(fd, headers + first, (unsigned)(received - first), 0);
            first += sent > 0 ? sent : 1;
        }
    }
}
