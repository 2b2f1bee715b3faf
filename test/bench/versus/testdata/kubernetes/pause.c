// The program that holds a pod's namespaces. It is in C, like Kubernetes' own, so that it takes as little memory.
#include <signal.h>
#include <stddef.h>

int main(void) {
	sigset_t ending;
	int received;

	sigemptyset(&ending);
	sigaddset(&ending, SIGTERM);
	sigprocmask(SIG_BLOCK, &ending, NULL);
	return sigwait(&ending, &received);
}
