// The first process of a container: `/dev/init reaper STDIN PROGRAM [ARG...]`. See ../doc.go.
// With the word idle for STDIN, it starts no program.

#include "linux.h"

enum { FIRST_PROGRAM_ARG = 3 };

// DRAIN_SECONDS limits the wait for the terminal's last output, since an orphan may keep the terminal open.
enum { DRAIN_SECONDS = 5 };

// POLL_NANOSECONDS is how often an idle container that stops checks for the end of its processes.
enum { POLL_NANOSECONDS = 20 * 1000 * 1000 };

// after returns the rest of a text that begins with prefix, or 0.
static const char *after(const char *text, const char *prefix)
{
	for (; *prefix; text++, prefix++)
		if (*text != *prefix)
			return 0;
	return text;
}

// variable returns the value of the variable that begins with prefix, as in "PATH=", or 0.
static const char *variable(char **env, const char *prefix)
{
	for (; *env; env++)
		if (after(*env, prefix))
			return after(*env, prefix);
	return 0;
}

// decimal writes a number before end, and returns its beginning.
static char *decimal(char *end, unsigned long n)
{
	do
		*--end = (char)('0' + n % 10);
	while (n /= 10);
	return end;
}

static void complain(const char *text)
{
	CALL(write, 2, text, length(text));
}

// fail ends the process with a line of three parts, and the words for an error if that is negative.
static _Noreturn void fail(const char *first, const char *second, const char *third, long error)
{
	char number[24];
	number[sizeof number - 1] = 0;

	complain("peer: start the container's program: ");
	complain(first);
	complain(second);
	complain(third);
	if (error == -ENOENT) {
		complain("no such file or directory");
	} else if (error == -EACCES) {
		complain("permission denied");
	} else if (error == -ENOEXEC) {
		complain("exec format error");
	} else if (error == -EPERM) {
		complain("operation not permitted");
	} else if (error < 0) {
		complain("errno ");
		complain(decimal(number + sizeof number - 1, (unsigned long)-error));
	}
	complain("\n");
	for (;;)
		CALL(exit_group, 1);
}

static int must(long result, const char *action)
{
	if (result < 0)
		fail(action, "", ": ", result);
	return (int)result;
}

// execute runs a program. It searches PATH for a name without a slash.
static _Noreturn void execute(char **args, char **env)
{
	const char *name = args[0];
	for (const char *c = name; *c; c++)
		if (*c == '/')
			fail("fork/exec ", name, ": ", CALL(execve, name, args, env));

	char file[PATH_MAX];
	for (const char *path = variable(env, "PATH="); path && *path; path += *path == ':') {
		long n = 0;
		for (; *path && *path != ':'; path++)
			if (n < PATH_MAX)
				file[n++] = *path;
		if (n == 0 || n + length(name) + 2 > PATH_MAX)
			continue;

		file[n++] = '/';
		for (long i = 0; i <= length(name); i++)
			file[n + i] = name[i];
		long error = CALL(execve, file, args, env);
		if (error != -ENOENT && error != -ENOTDIR && error != -EACCES)
			fail("fork/exec ", file, ": ", error);
	}
	fail("exec: \"", name, "\": executable file not found in $PATH", 0);
}

// open_terminal makes a terminal. It returns the reaper's end, and stores the program's.
static int open_terminal(int *programs)
{
	const char *action = "make a terminal";
	int own = must(CALL(openat, AT_FDCWD, "/dev/ptmx", O_RDWR | O_NOCTTY | O_CLOEXEC), action);

	struct termios mode;
	must(CALL(ioctl, own, TCGETS, &mode), action);
	mode.output &= ~(unsigned)ONLCR; // the log needs no carriage returns
	must(CALL(ioctl, own, TCSETS, &mode), action);

	unsigned locked = 0, number = 0;
	must(CALL(ioctl, own, TIOCSPTLCK, &locked), action);
	must(CALL(ioctl, own, TIOCGPTN, &number), action);

	const char *directory = "/dev/pts/";
	char room[32];
	room[sizeof room - 1] = 0;
	char *file = decimal(room + sizeof room - 1, number);
	for (long i = length(directory); i > 0; i--)
		*--file = directory[i - 1];
	*programs = must(CALL(openat, AT_FDCWD, file, O_RDWR | O_NOCTTY | O_CLOEXEC), action);
	return own;
}

// run_on_terminal is execute, in a new session whose terminal is the standard input.
static _Noreturn void run_on_terminal(char **args, char **env)
{
	must(CALL(setsid), "begin a session");
	must(CALL(ioctl, 0, TIOCSCTTY, 0), "take the terminal");
	CALL(dup3, 0, 1);
	CALL(dup3, 0, 2);
	if (variable(env, "TERM="))
		execute(args, env);

	// The environment follows the arguments on the stack. These move down by one, which makes room for a variable.
	for (char **arg = args; arg < env; arg++)
		arg[-1] = arg[0];
	env[-1] = "TERM=xterm";
	execute(args - 1, env - 1);
}

// reap collects the processes that have ended. It returns the exit code of the program if that is among them, or else -1.
static int reap(long program)
{
	int status = 0;
	for (long pid; (pid = CALL(wait4, -1, &status, WNOHANG)) > 0;) {
		int signal = status & 0x7f;
		if (pid == program)
			return signal ? 128 + signal : (status >> 8) & 0xff;
	}
	return -1;
}

// output is the terminal's output on its way to the log.
struct output {
	int terminal; // -1 if there is none, or it has ended
	long held;    // bytes in the buffer. A pipe takes that many at once, so a write never delays a signal.
	char buffer[PIPE_BUF];
};

// awaited returns the event that lets the output advance.
static struct pollfd awaited(const struct output *o)
{
	return o->held ? (struct pollfd){1, POLLOUT, 0} : (struct pollfd){o->terminal, POLLIN, 0};
}

static void advance(struct output *o)
{
	if (o->held) {
		CALL(write, 1, o->buffer, o->held);
		o->held = 0;
		return;
	}

	long n = CALL(read, o->terminal, o->buffer, sizeof o->buffer);
	if (n > 0)
		o->held = n;
	else if (n != -EINTR && n != -EAGAIN)
		o->terminal = -1;
}

// attend passes on signals and output until the program has ended, and returns its exit code.
static int attend(long program, int signals, struct output *o)
{
	for (;;) {
		struct pollfd events[] = {{signals, POLLIN, 0}, awaited(o)};
		CALL(ppoll, events, 2);
		if (events[1].happened)
			advance(o);

		struct signalfd_siginfo signal;
		if (!events[0].happened || CALL(read, signals, &signal, sizeof signal) <= 0)
			continue;
		if (signal.number != SIGCHLD) {
			CALL(kill, program, signal.number);
			continue;
		}
		int code = reap(program);
		if (code >= 0)
			return code;
	}
}

// drain passes on the rest of the output. The kernel counts the timeout down across the calls, but it lets a ready
// descriptor pass even after that, so the rounds are limited too.
static void drain(struct output *o)
{
	struct timespec left = {DRAIN_SECONDS, 0};
	for (int rounds = 1 << 16; rounds > 0 && (o->held || o->terminal >= 0); rounds--) {
		struct pollfd event = awaited(o);
		if (CALL(ppoll, &event, 1, &left) <= 0)
			return;
		advance(o);
	}
}

// receive_signals blocks all signals, and returns a descriptor that delivers them.
static int receive_signals(void)
{
	unsigned long all = ~0ul;
	CALL(rt_sigprocmask, SIG_SETMASK, &all, 0, sizeof all);
	return must(CALL(signalfd4, -1, &all, sizeof all, O_CLOEXEC), "receive signals");
}

// end_others passes SIGTERM on to all other processes of the container, and waits until they have ended, since the kernel kills
// them when the reaper exits. The runtime bounds the wait. A command is no child of the reaper, so no signal tells of its end.
static void end_others(void)
{
	if (CALL(getpid) != 1)
		return; // the container shares the machine's processes, and -1 would mean all of those

	for (long found = CALL(kill, -1, SIGTERM); found != -ESRCH; found = CALL(kill, -1, 0)) {
		struct timespec pause = {0, POLL_NANOSECONDS};
		CALL(ppoll, 0, 0, &pause);
		reap(0);
	}
}

// idle collects orphans until a signal asks the container to stop.
static _Noreturn void idle(int signals)
{
	for (;;) {
		struct signalfd_siginfo signal;
		if (CALL(read, signals, &signal, sizeof signal) > 0 && signal.number == SIGTERM) {
			end_others();
			CALL(exit_group, 0);
		}
		reap(0);
	}
}

// start gets the stack that the kernel has made: the number of arguments, these, 0, and the environment.
__attribute__((used)) static _Noreturn void start(long *stack)
{
	char **args = (char **)stack + 1, **env = args + stack[0] + 1;
	if (stack[0] >= FIRST_PROGRAM_ARG && after(args[FIRST_PROGRAM_ARG - 1], "idle"))
		idle(receive_signals());
	if (stack[0] <= FIRST_PROGRAM_ARG)
		fail("the container has no command", "", "", 0);
	const char *stdin = args[FIRST_PROGRAM_ARG - 1];
	args += FIRST_PROGRAM_ARG;

	// The reaper keeps both ends of the input open, so that the program never reads an end of file.
	struct output output;
	output.terminal = -1, output.held = 0;
	int input[2] = {-1, -1};
	if (after(stdin, "open"))
		must(CALL(pipe2, input, O_CLOEXEC), "make a pipe");
	else if (after(stdin, "terminal"))
		output.terminal = open_terminal(&input[0]);

	int signals = receive_signals();
	long program = must(CALL(clone, SIGCHLD), "fork");
	if (program == 0) {
		unsigned long none = 0;
		CALL(rt_sigprocmask, SIG_SETMASK, &none, 0, sizeof none);
		if (input[0] >= 0)
			CALL(dup3, input[0], 0);
		if (output.terminal >= 0)
			run_on_terminal(args, env);
		execute(args, env);
	}

	int code = attend(program, signals, &output);
	CALL(close, input[0]);
	drain(&output);
	for (;;)
		CALL(exit_group, code);
}
