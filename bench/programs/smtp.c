/* An SMTP server for health checks, on all addresses of 127.0.0.0/8 or on one.
 *
 * smtp PORT [ADDRESS [LOG]]
 *
 * Greets, answers QUIT with 221 and a close, and accepts every other command. Rejects messages with
 * GTUBE or EICAR. SIGUSR1 changes the greeting to "421 too busy", SIGHUP changes the reply to MAIL FROM
 * to 451, SIGALRM makes it reject every message, and SIGUSR2 undoes these.
 * A server on one address takes that address over from a server on all addresses.
 * LOG gets 13 bytes at the end of each session, in host byte order: the monotonic time in nanoseconds
 * (8 bytes), the address that the client connected to (4 bytes), and whether it sent MAIL FROM.
 * Prints "listening" when it is ready. Runs until it is killed or its stdin is closed.
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { EVENTS = 256, LINE = 512, MESSAGE = 8192, BACKLOG = 4096 };

struct session {
    int fd;
    unsigned address;
    unsigned char sent_mail;
    char *message; /* NULL outside DATA */
    size_t received;
};

static volatile sig_atomic_t last_signal;
static FILE *log_file;

static void on_signal(int number) { last_signal = number; }

static void fail(const char *what) {
    perror(what);
    exit(1);
}

static void say(int fd, const char *text) {
    /* Ignore errors: the client may have disconnected. */
    if (send(fd, text, strlen(text), MSG_NOSIGNAL | MSG_DONTWAIT) < 0) return;
}

static void finish(struct session *session) {
    if (log_file) {
        struct timespec time;
        clock_gettime(CLOCK_MONOTONIC, &time);
        unsigned long long at = (unsigned long long)time.tv_sec * 1000000000u + (unsigned long long)time.tv_nsec;
        fwrite(&at, 8, 1, log_file);
        fwrite(&session->address, 4, 1, log_file);
        fwrite(&session->sent_mail, 1, 1, log_file);
    }
    close(session->fd);
    free(session->message);
    free(session);
}

static void welcome(int listener, int poller) {
    for (;;) {
        int fd = accept4(listener, NULL, NULL, SOCK_NONBLOCK);
        if (fd < 0) return;
        struct sockaddr_in own = {0};
        socklen_t size = sizeof own;
        getsockname(fd, (struct sockaddr *)&own, &size);
        struct session *session = malloc(sizeof *session);
        if (!session) fail("memory");
        *session = (struct session){.fd = fd, .address = ntohl(own.sin_addr.s_addr)};
        int busy = last_signal == SIGUSR1;
        say(fd, busy ? "421 too busy\r\n" : "220 node.test ESMTP\r\n");
        struct epoll_event event = {.events = EPOLLIN, .data.ptr = session};
        if (busy || epoll_ctl(poller, EPOLL_CTL_ADD, fd, &event)) finish(session);
    }
}

/* A message that fills the buffer ends the session; those of health checks are much smaller. */
static void receive_message(struct session *session) {
    char *text = session->message;
    ssize_t size = recv(session->fd, text + session->received, MESSAGE - 1 - session->received, MSG_DONTWAIT);
    if (size < 0 && (errno == EAGAIN || errno == EINTR)) return;
    if (size <= 0) {
        finish(session);
        return;
    }
    session->received += (size_t)size;
    text[session->received] = 0;
    if (!strstr(text, "\r\n.\r\n")) return;
    /* The second pattern is the start of the EICAR file in base64. */
    int is_sample = strstr(text, "GTUBE") || strstr(text, "WDVPIVAl");
    say(session->fd, is_sample || last_signal == SIGALRM ? "554 5.7.1 Message rejected\r\n" : "250 ok\r\n");
    free(text);
    session->message = NULL;
    session->received = 0;
}

/* Each read holds one command, because health checks wait for each reply. */
static void serve(struct session *session) {
    if (session->message) {
        receive_message(session);
        return;
    }
    char line[LINE];
    ssize_t size = recv(session->fd, line, sizeof line - 1, MSG_DONTWAIT);
    if (size < 0 && (errno == EAGAIN || errno == EINTR)) return;
    if (size <= 0) {
        finish(session);
        return;
    }
    line[size] = 0;
    if (!strncasecmp(line, "QUIT", 4)) {
        say(session->fd, "221 bye\r\n");
        finish(session);
    } else if (!strncasecmp(line, "MAIL", 4)) {
        session->sent_mail = 1;
        say(session->fd, last_signal == SIGHUP ? "451 4.7.1 Service unavailable\r\n" : "250 ok\r\n");
    } else if (!strncasecmp(line, "DATA", 4)) {
        if (!(session->message = malloc(MESSAGE))) fail("memory");
        say(session->fd, "354 go on\r\n");
    } else say(session->fd, "250 node.test\r\n");
}

int main(int count, char **words) {
    if (count < 2) {
        fprintf(stderr, "smtp PORT [ADDRESS [LOG]]\n");
        return 2;
    }
    struct rlimit files;
    getrlimit(RLIMIT_NOFILE, &files);
    files.rlim_cur = files.rlim_max;
    setrlimit(RLIMIT_NOFILE, &files);
    signal(SIGUSR1, on_signal);
    signal(SIGUSR2, on_signal);
    signal(SIGHUP, on_signal);
    signal(SIGALRM, on_signal);
    if (count > 3 && !(log_file = fopen(words[3], "wb"))) fail(words[3]);
    int one = 1, listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0), poller = epoll_create1(0);
    struct sockaddr_in own = {.sin_family = AF_INET, .sin_port = htons((unsigned short)atoi(words[1]))};
    if (count > 2) inet_pton(AF_INET, words[2], &own.sin_addr);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one);
    setsockopt(listener, SOL_SOCKET, SO_REUSEPORT, &one, sizeof one);
    if (bind(listener, (struct sockaddr *)&own, sizeof own) || listen(listener, BACKLOG)) fail("bind");
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = &listener}, events[EVENTS];
    epoll_ctl(poller, EPOLL_CTL_ADD, listener, &event);
    event.data.ptr = stdin;
    epoll_ctl(poller, EPOLL_CTL_ADD, STDIN_FILENO, &event);
    puts("listening");
    fflush(stdout);
    for (;;) {
        int ready = epoll_wait(poller, events, EVENTS, 1000);
        for (int i = 0; i < ready; i++) {
            if (events[i].data.ptr == &listener) welcome(listener, poller);
            else if (events[i].data.ptr == stdin) {
                if (read(STDIN_FILENO, &one, 1) <= 0) return 0;
            } else serve(events[i].data.ptr);
        }
        if (log_file) fflush(log_file);
    }
}
