import { Context, Effect, type Scope } from "effect"
import type { LogOutput } from "./output.ts"

type Pin = (status: string) => Effect.Effect<void, never, Scope.Scope>

/** Keeps a line below the log until the scope closes. It does nothing unless the log goes to a terminal. */
export const StatusLine = Context.Reference<Pin>("blockwatcher/StatusLine", { defaultValue: () => () => Effect.void })

const ERASE = "\r\u001B[J"
/** Offsets the newline that the output appends, so that the cursor stays on the status line. */
const UP = "\u001B[A"

/** The status line, inverted and cut at the terminal's width. */
const styled = (status: string): string => `\u001B[?7l\u001B[7m ${status} \u001B[27m\u001B[?7h`

/** Redraws the status line with each write. A scroll region would stay in effect after the process is killed. */
export const withStatusLine = (output: LogOutput, isTerminal: boolean): LogOutput & { readonly pin: Pin } => {
  if (!isTerminal) return { ...output, pin: () => Effect.void }
  let status: string | null = null
  const above = (text: string) => (status === null ? text : `${ERASE}${text}\n${status}${UP}`)
  const show = (next: string | null) =>
    Effect.sync(() => {
      status = next
      output.write(`${ERASE}${next ?? ""}${UP}`)
    })
  return {
    write: (text) => output.write(above(text)),
    deliver: (text) => Effect.suspend(() => output.deliver(above(text))),
    pin: (text) => Effect.acquireRelease(show(styled(text)), () => show(null)),
  }
}
