// Besu's `trace_block` marks some calls as reverted that succeeded. Doubting every node would cause false errors.
import { Effect, Result } from "effect"
import type { TraceRouting } from "../../routing/trace-routing.ts"
import { isTransient } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import { type BlockTrace, isWanted } from "./parsing/block-trace.ts"
import { isDoubtfulPayment } from "./parsing/ambiguous-payments.ts"
import type { Frame } from "./parsing/frames.ts"
import { isBusy } from "./parsing/refusals.ts"
import type { Header } from "../../wire/header.ts"
import { proveOn } from "./proofs.ts"

const besuByNode = new WeakMap<RpcNode, boolean>()

/**
 * Whether a payment is doubtful because the node marked it as reverted. A self-destruct can be doubtful for another
 * reason.
 */
const isMarkedPayment = (frame: Frame): boolean => isDoubtfulPayment(frame) && frame.via !== "selfdestruct"

/**
 * Whether the node says that it is Besu, or its balances show a wanted payment that it marks as reverted.
 *
 * @param trace has the calls that are marked as reverted as doubtful frames
 */
export const mayMarkWrongly = Effect.fnUntraced(function* (
  node: RpcNode,
  header: Header,
  routing: TraceRouting | null,
  trace: BlockTrace,
) {
  if (!besuByNode.has(node)) {
    const version = yield* Effect.result(node.client.call({ method: "web3_clientVersion", params: [] }))
    if (Result.isSuccess(version)) besuByNode.set(node, /besu/i.test(String(version.success)))
    else if (isBusy(version.failure)) return yield* version.failure
    else if (!isTransient(version.failure)) besuByNode.set(node, false)
  }
  for (const one of trace.transactions) {
    if (besuByNode.get(node) === true) break
    if (routing === null || !isWanted(routing, header.number, one, isMarkedPayment)) continue
    const proven = yield* Effect.catchIf(
      proveOn(node, header, trace, one),
      ({ kind }) => kind !== "quota",
      () => Effect.succeed(null),
    )
    const marked = new Set(one.frames.filter(isMarkedPayment).map(({ path }) => path.join()))
    if (proven?.some(({ path }) => marked.has(path.join()))) besuByNode.set(node, true)
  }
  return besuByNode.get(node) ?? false
})
