// The part of Linux that the reaper and the keeper's launcher use, without a C library.
// The constants are the same on amd64 and arm64.

#if defined(__x86_64__)
enum {
	SYS_read = 0, SYS_write = 1, SYS_close = 3, SYS_rt_sigprocmask = 14, SYS_ioctl = 16, SYS_clone = 56, SYS_execve = 59,
	SYS_wait4 = 61, SYS_kill = 62, SYS_setsid = 112, SYS_exit_group = 231, SYS_openat = 257, SYS_ppoll = 271,
	SYS_signalfd4 = 289, SYS_dup3 = 292, SYS_pipe2 = 293, SYS_rt_sigaction = 13, SYS_socket = 41, SYS_connect = 42,
	SYS_sendmsg = 46, SYS_getpid = 39,
};

static long sys(long number, long a, long b, long c, long d, long e)
{
	register long r10 __asm__("r10") = d;
	register long r8 __asm__("r8") = e;
	__asm__ volatile("syscall" : "+a"(number) : "D"(a), "S"(b), "d"(c), "r"(r10), "r"(r8) : "rcx", "r11", "memory");
	return number;
}

__asm__(".globl _start\n_start: mov %rsp, %rdi\ncall start");
#elif defined(__aarch64__)
enum {
	SYS_dup3 = 24, SYS_ioctl = 29, SYS_openat = 56, SYS_close = 57, SYS_pipe2 = 59, SYS_read = 63, SYS_write = 64,
	SYS_ppoll = 73, SYS_signalfd4 = 74, SYS_exit_group = 94, SYS_kill = 129, SYS_rt_sigprocmask = 135, SYS_setsid = 157,
	SYS_clone = 220, SYS_execve = 221, SYS_wait4 = 260, SYS_rt_sigaction = 134, SYS_socket = 198, SYS_connect = 203,
	SYS_sendmsg = 211, SYS_getpid = 172,
};

static long sys(long number, long a, long b, long c, long d, long e)
{
	register long x8 __asm__("x8") = number;
	register long x0 __asm__("x0") = a;
	register long x1 __asm__("x1") = b;
	register long x2 __asm__("x2") = c;
	register long x3 __asm__("x3") = d;
	register long x4 __asm__("x4") = e;
	__asm__ volatile("svc 0" : "+r"(x0) : "r"(x8), "r"(x1), "r"(x2), "r"(x3), "r"(x4) : "memory");
	return x0;
}

__asm__(".globl _start\n_start: mov x0, sp\nbl start");
#endif

// CALL makes a system call with up to five arguments. The result is the negated error number if the call fails.
#define CALL(...) CALL5(__VA_ARGS__, 0, 0, 0, 0, 0, 0)
#define CALL5(name, a, b, c, d, e, ...) sys(SYS_##name, (long)(a), (long)(b), (long)(c), (long)(d), (long)(e))

enum { EPERM = 1, ENOENT = 2, ESRCH = 3, EINTR = 4, ENOEXEC = 8, EAGAIN = 11, EACCES = 13, ENOTDIR = 20 };
enum { AT_FDCWD = -100, O_RDWR = 02, O_NOCTTY = 0400, O_CLOEXEC = 02000000 };
enum { SIG_SETMASK = 2, SIGTERM = 15, SIGCHLD = 17, WNOHANG = 1 };
enum { SIG_IGN = 1, SIGHUP = 1, SIGINT = 2, SIGPIPE = 13 };
enum { AF_UNIX = 1, SOCK_STREAM = 1, SOL_SOCKET = 1, SCM_RIGHTS = 1 };
enum { POLLIN = 1, POLLOUT = 4, PIPE_BUF = 4096, PATH_MAX = 4096 };

enum { ONLCR = 4 };
#define TCGETS 0x5401
#define TCSETS 0x5402
#define TIOCSCTTY 0x540e
#define TIOCGPTN 0x80045430
#define TIOCSPTLCK 0x40045431

struct termios {
	unsigned input, output, control, local;
	unsigned char line, characters[19];
};

struct pollfd {
	int fd;
	short events, happened;
};

struct timespec {
	long seconds, nanoseconds;
};

struct signalfd_siginfo {
	unsigned number;
	char rest[124];
};

struct sigaction {
	unsigned long handler, flags, restorer, mask;
};

struct sockaddr_un {
	unsigned short family;
	char path[108];
};

struct iovec {
	const void *base;
	unsigned long length;
};

struct msghdr {
	void *name;
	unsigned name_length;
	struct iovec *parts;
	unsigned long part_count;
	void *control;
	unsigned long control_length;
	int flags;
};

// two_rights is a control message with two descriptors.
struct two_rights {
	unsigned long length;
	int level, type, fds[2];
};

static long length(const char *text)
{
	long n = 0;
	while (text[n])
		n++;
	return n;
}
