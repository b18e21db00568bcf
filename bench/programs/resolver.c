/* A fake resolver that returns the same MX records for every name, and no other records.
 *
 * resolver FILE COUNT
 *
 * FILE contains COUNT records in wire format. Prints its port on loopback. A one-byte datagram is
 * answered with the number of queries so far. This program shares a core with the load generator
 * that measures latency, so it must use very little CPU time.
 */
#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

enum { HEADER = 12, MX = 15, RECORDS = 1024, OCTETS = 4096 };

static unsigned char packet[OCTETS + RECORDS], records[RECORDS];

/* Returns the size of the reply, or 0 if the packet is not a query. */
static size_t answer(size_t size, size_t found, unsigned char count) {
    size_t end = HEADER;
    while (end < size && packet[end]) end += packet[end] + 1u;
    end += 5;
    if (end > size) return 0;
    int is_mx = !packet[end - 4] && packet[end - 3] == MX;
    packet[2] = 0x81;
    packet[3] = 0x80;
    memset(packet + 6, 0, 6);
    if (!is_mx) return end;
    packet[7] = count;
    memcpy(packet + end, records, found);
    return end + found;
}

int main(int count, char **words) {
    FILE *file = count == 3 ? fopen(words[1], "rb") : NULL;
    if (!file) {
        fprintf(stderr, "resolver FILE COUNT\n");
        return 2;
    }
    size_t found = fread(records, 1, sizeof records, file);
    struct sockaddr_in own = {.sin_family = AF_INET}, client;
    socklen_t octets = sizeof own;
    own.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    int fd = socket(AF_INET, SOCK_DGRAM, 0);
    if (bind(fd, (struct sockaddr *)&own, sizeof own) || getsockname(fd, (struct sockaddr *)&own, &octets)) {
        perror("bind");
        return 1;
    }
    printf("%d\n", ntohs(own.sin_port));
    fflush(stdout);
    for (unsigned asked = 0;;) {
        octets = sizeof client;
        ssize_t size = recvfrom(fd, packet, OCTETS, 0, (struct sockaddr *)&client, &octets);
        if (size < 1) continue;
        size_t reply = size == 1 ? (size_t)sprintf((char *)packet, "%u", asked)
                                 : answer((size_t)size, found, (unsigned char)atoi(words[2]));
        asked += size > 1;
        sendto(fd, packet, reply, 0, (struct sockaddr *)&client, octets);
    }
}
