import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Cause, Console, Effect, Exit, Predicate } from "effect"
import { CliError } from "effect/cli"

/** npm forwards a Ctrl-C that the terminal has already sent, so signals this close together count as one. */
const SAME_SIGNAL_MS = 500

let isRegularStop = false

/** Marks a program whose regular end is a signal, such as a server. It then exits with 0. */
export const untilSignal = <A, E, R>(program: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.onInterrupt(program, () => Effect.sync(() => void (isRegularStop = true)))

/**
 * Runs the program as the process's main effect. A failure prints its message, without a stack, and exits with 1.
 * SIGINT and SIGTERM shut down gracefully and exit with 130 and 143, so that no script takes unfinished work for
 * success. A second signal exits immediately.
 */
export const runMain = <E>(program: Effect.Effect<void, E>): void => {
  surviveOutputErrors()
  let first: { readonly at: number; readonly code: number } | null = null
  for (const [signal, code] of [
    ["SIGINT", 130],
    ["SIGTERM", 143],
  ] as const) {
    process.on(signal, () => {
      first ??= { at: performance.now(), code }
      if (performance.now() - first.at > SAME_SIGNAL_MS) process.exit(code)
    })
  }
  const codeOf = (exit: Exit.Exit<unknown, unknown>): number => {
    if (Exit.isSuccess(exit)) return 0
    if (!Cause.hasInterruptsOnly(exit.cause)) return 1
    return first === null || isRegularStop ? 0 : first.code
  }
  program.pipe(
    Effect.tapCause(report),
    NodeRuntime.runMain({
      disableErrorReporting: true,
      teardown: (exit, onExit) => onExit(codeOf(exit)),
    }),
  )
}

/**
 * Handles the errors of standard output and error. Without a listener, any write to a full disk or a closed pipe ends
 * the process, even a warning of Node or a plugin. A command whose output was lost still fails, unless its reader left
 * on purpose, as `head` does.
 */
const surviveOutputErrors = () => {
  process.stderr.on("error", () => {})
  process.stdout.on("error", ({ code, message }: NodeJS.ErrnoException) => {
    if (code === "EPIPE" || process.exitCode === 1) return
    process.exitCode = 1
    console.error(`blockwatcher: cannot write to standard output: ${message}`)
  })
}

const report = (cause: Cause.Cause<unknown>): Effect.Effect<void> => {
  if (Cause.hasInterruptsOnly(cause)) return Effect.void
  const failure = cause.reasons.find(Cause.isFailReason)
  if (failure === undefined) return Console.error(`blockwatcher failed unexpectedly:\n${Cause.pretty(cause)}`)
  // The command line library has shown its own errors already.
  if (CliError.isCliError(failure.error)) return Effect.void
  const message = Predicate.hasProperty(failure.error, "message") ? failure.error.message : failure.error
  return Console.error(`blockwatcher: ${String(message)}`)
}
