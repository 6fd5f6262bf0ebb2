/* One real process of the cluster. It takes its options as an argument, and commands from its parent. */
import { Cause, Exit, ManagedRuntime } from "effect"
import { commandOf, type Name } from "./commands.ts"
import { type Options, programLayer } from "./program.ts"

export interface ToMember {
  readonly id: number
  readonly name: Name
  readonly args: ReadonlyArray<unknown>
}

export type FromMember =
  | { readonly log: string }
  | { readonly id: number; readonly answer: { readonly value: unknown } | null }

const send = (message: FromMember) => void process.send!(message)

const options: Options = JSON.parse(process.argv[2]!)
const { default: plugin } = await import(`../../../../plugins/sources/${options.network.module}/index.ts`)
const runtime = ManagedRuntime.make(programLayer(options, plugin, (log) => send({ log })))

process.on("message", async ({ id, name, args }: ToMember) => {
  const exit = await runtime.runPromiseExit(commandOf(name, args))
  if (Exit.isFailure(exit)) send({ log: `a command fails: ${String(Cause.squash(exit.cause))}` })
  send({ id, answer: Exit.isSuccess(exit) ? { value: exit.value } : null })
})
process.once("SIGTERM", () => runtime.dispose().then(() => process.exit()))
process.once("disconnect", () => process.exit())
