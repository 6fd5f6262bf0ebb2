import { Effect, Result } from "effect"
import { blocksInDoubt, joinLogs } from "./doubt.ts"
import type { Header } from "./header.ts"
import { logsOfBlocks } from "./log-reads.ts"
import type { LogRouting } from "./log-routing.ts"
import type { Log } from "./logs.ts"
import type { Provider, Providers } from "./rpc/providers.ts"

/** Logs of some blocks, and the node that answered them. */
export interface AnsweredLogs {
  readonly logs: ReadonlyArray<Log>
  readonly by: Provider
}

/** A block whose bloom contradicts its logs is asked for again so often. */
const DOUBT_RETRIES = 2

/** The logs of exactly these blocks. `known` covers all of them, and is checked like any other answer. */
export const logsOfHeaders = Effect.fnUntraced(function* (
  providers: Providers,
  blocks: ReadonlyArray<Header>,
  routing: LogRouting,
  known: AnsweredLogs | null,
) {
  const { filters } = routing
  if (filters.length === 0) return { logs: [], by: null }
  /** Those that were asked, in this order. */
  const asked = new Set(known === null ? [] : [known.by])
  const ask = (wanted: ReadonlyArray<Header>) =>
    providers.use(
      Effect.fnUntraced(function* (provider) {
        const logs = yield* logsOfBlocks(provider, wanted, filters)
        asked.add(provider)
        return logs
      }),
      { from: wanted[0]!.number, avoid: asked },
    )
  let logs = known?.logs ?? (yield* ask(blocks))
  const [first = null] = asked
  for (let i = 0; i < DOUBT_RETRIES; i++) {
    const doubtful = blocksInDoubt(blocks, logs, routing)
    if (doubtful.length === 0) break
    const again = yield* Effect.result(ask(doubtful))
    if (Result.isSuccess(again)) logs = joinLogs(logs, again.success)
  }
  return { logs, by: first }
})
