// Most inner calls pay nothing and concern no monitor. Only who called whom is stored of these. That is all that
// a selector can tell them by, so it shows whether a block must be traced again for a new monitor or member of a list.
import type { TraceRouting } from "../../../routing/trace-routing.ts"
import { asTransaction, type BlockTrace, functionOf, hasDoubts } from "./block-trace.ts"

const interestsInCall = ({ transactions }: TraceRouting, block: number, from: string, to: string) =>
  transactions?.interestsIn({ from, to, value: 0n }, block) ?? []

/** Omits the calls without value that no interest wants. A transaction with doubts stays whole, for its proof. */
export const withoutUnwantedCalls = (routing: TraceRouting, block: number, trace: BlockTrace): BlockTrace => {
  if (routing.transactions === null) return trace
  const functions = new Set(trace.functions)
  const omitted = new Map<string, Set<string>>()
  const transactions = trace.transactions.flatMap((one) => {
    if (hasDoubts(one)) return [one]
    const frames = one.frames.filter((frame) => {
      const { from, to } = frame
      if (frame.via === "create" || asTransaction(one, frame).value !== 0n) return true
      if (functions.has(functionOf(frame)) || interestsInCall(routing, block, from, to).length > 0) return true
      omitted.getOrInsertComputed(from, () => new Set()).add(to)
      return false
    })
    return frames.length > 0 || "receiver" in one ? [{ ...one, frames }] : []
  })
  return { ...trace, transactions, omitted: Object.fromEntries(omitted.entries().map(([from, to]) => [from, [...to]])) }
}

/** The interests that want a call which the trace omits. */
export const wantingOmitted = (routing: TraceRouting, block: number, trace?: BlockTrace): ReadonlySet<string> =>
  new Set(
    Object.entries(trace?.omitted ?? {}).flatMap(([from, receivers]) =>
      receivers.flatMap((to) => interestsInCall(routing, block, from, to)),
    ),
  )
