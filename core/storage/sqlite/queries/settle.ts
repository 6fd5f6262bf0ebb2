import type { NetworkRow } from "../../network-row.ts"
import type { DeliveryOutcome, SettleInput } from "../../storage.ts"
import type { Group } from "../group.ts"
import type { Native } from "../native.ts"
import { sql } from "./sql.ts"

/** Whether one statement can store both outcomes. */
const continues = (last: DeliveryOutcome, next: DeliveryOutcome | undefined): boolean =>
  next?.seq === last.seq + 1 &&
  next.state === last.state &&
  next.attempts === last.attempts &&
  next.reason === last.reason

export const makeSettle = (native: Native) => {
  const delivered = native.prepare(sql.delivered)
  const dead = native.prepare(sql.dead)
  const offered = native.prepare(sql.offered)
  const offeredAs = native.prepare(sql.offeredAs)
  const tried = native.prepare(sql.tried)

  return (group: Group, network: NetworkRow, input: SettleInput, now: number): void => {
    const { outcomes } = input
    for (let i = 0; i < outcomes.length; i++) {
      const { seq, state, attempts, reason, cause = null, autoReplay } = outcomes[i]!
      if (state === "delivered") {
        while (continues(outcomes[i]!, outcomes[i + 1])) i++
        delivered.run(attempts, reason, now, seq, outcomes[i]!.seq, network.id)
      } else dead.run(attempts, reason, cause, autoReplay ? 1 : null, now, group.take("died", 1), seq, network.id)
    }
    for (const seq of input.offered) offered.run(seq, network.id)
    for (const { digest, seqs } of input.digests ?? []) {
      for (const seq of seqs) offeredAs.run(digest, seq, network.id)
    }
    for (const { seq, attempts } of input.tried ?? []) tried.run(attempts, seq, network.id)
  }
}
