import { Effect } from "effect"
import type { BlockTime } from "../../../../core/model/block-time.ts"
import { type SourceError, SourceUnavailable } from "../../../../core/plugin/error.ts"
import type { Header } from "../wire/header.ts"
import type { Chain } from "./chain.ts"

export const blockTimeOf = ({ number, hash, timestamp }: Header): BlockTime => ({
  primary: number,
  hash,
  time: timestamp === null ? null : timestamp * 1000,
})

export const readBlockTime = (chain: Chain, number: number): Effect.Effect<BlockTime, SourceError> =>
  chain.headers(number, number).pipe(
    Effect.map(([header]) => blockTimeOf(header!)),
    Effect.catchTag("RpcFailure", (cause) => Effect.fail(new SourceUnavailable({ reason: cause.reason, cause }))),
  )
