/* Judges a call that waits by what it would do. */
import { Effect } from "effect"
import type { Chain } from "../reading/chain.ts"
import type { Routing } from "../routing/routing.ts"
import type { Verdict } from "../selectors/verdict.ts"
import type { QueueBlock, WaitingCall } from "./waiting-call.ts"

/** What a watch guards on one network, as its own monitors tell it. */
export interface Guarded {
  /** Changes with what is guarded, and is the same after a restart. Waiting calls are judged again when it changes. */
  readonly checksum: string
}

/** Returns what the watch of a monitor guards. It is called for each sample at which a call waits. */
export const guardedBy = (routing: Routing, interest: string): Guarded => ({
  checksum: routing.interests.get(interest)?.custody?.()?.watch ?? "",
})

/**
 * Judges a call by the state after a block. It never fails, and takes a few seconds at most. It is called when a call is
 * first listed, and until the call is found harmful also when its stage or `guarded` changes, and every few minutes.
 *
 * @param call its `pages` is applied by the caller
 */
export const judge = (_chain: Chain, _block: QueueBlock, _call: WaitingCall, _guarded: Guarded) =>
  Effect.succeed<Verdict>({ harmful: false, findings: [], not_run: "calls are not run ahead of time" })
