import { Effect } from "effect"
import { blockNumbers, fullBlockOf } from "../../reading/block-reads.ts"
import type { Chain, Reading } from "../../reading/chain.ts"
import { isBlock } from "../../reading/gaps.ts"
import { readState } from "../../reading/state/reader.ts"
import type { StateRequest } from "../../selectors/reads/request.ts"
import type { Header } from "../../wire/header.ts"
import { readTransactions, type Transaction } from "../../wire/transactions.ts"
import type { Fork } from "../fork.ts"
import type { Span } from "../step.ts"

/** The most blocks of one step that are read: a minute of the fastest chains. */
const MAX_BLOCKS = 300

export const AT_ONCE = { concurrency: 8 } as const

/** A request's answer after a block. */
interface Bound {
  readonly number: number
  readonly answer: string | null | undefined
}

/**
 * The blocks of a step whose transactions may have changed its answer, found by bisection. Where the nodes have no state
 * any more, those are all blocks. Null if they are too many.
 *
 * @param others further requests whose changes count
 */
export const changedBlocks = Effect.fnUntraced(function* (
  { nodes }: Chain,
  fork: Fork,
  step: Span,
  others: ReadonlyArray<StateRequest> = [],
) {
  const requests = [step.request, ...others]
  const answerIn = (answerOf: (key: string) => Bound["answer"]) => {
    const all = requests.map(({ key }) => answerOf(key))
    return all.includes(undefined) ? undefined : all.join()
  }
  const [first, last] = [step.before, step.after].map(({ block, answers }) => ({
    ...block,
    answer: answerIn((key) => answers[key]),
  }))
  const answerAt = (header: Header): Reading<Bound["answer"]> =>
    isBlock(header)
      ? Effect.map(readState(nodes, header, requests), ({ answers }) => answerIn((key) => answers.get(key)))
      : Effect.undefined
  const found: Array<number> = []
  for (let spans: ReadonlyArray<readonly [Bound, Bound]> = [[first!, last!]]; spans.length > 0;) {
    const open: Array<readonly [Bound, Bound]> = []
    for (const [from, to] of spans) {
      const length = to.number - from.number
      if (to.answer !== undefined && to.answer === from.answer) continue
      // Nodes drop the oldest state first, so the middle is worth asking for only if the end has an answer.
      if (length > 1 && to.answer !== undefined) open.push([from, to])
      else if (length > MAX_BLOCKS) return null
      else found.push(...blockNumbers(from.number + 1, to.number))
    }
    if (found.length + open.length > MAX_BLOCKS) return null
    const middles = yield* fork.headers(open.map(([from, to]) => Math.floor((from.number + to.number) / 2)))
    const answers = yield* Effect.forEach(middles, answerAt, AT_ONCE)
    spans = open.flatMap(([from, to], i) => {
      const middle = { number: middles[i]!.number, answer: answers[i] }
      return [[from, middle] as const, [middle, to] as const]
    })
  }
  const headers = yield* fork.headers(found.toSorted((a, b) => a - b))
  return headers.filter((header) => isBlock(header) && header.transactions !== 0)
})

export const transactionsIn = ({ nodes }: Chain, header: Header): Reading<ReadonlyArray<Transaction>> =>
  nodes.use(
    (node) =>
      Effect.flatMap(fullBlockOf(node, header), (block) =>
        node.client.read(() => readTransactions(block, node.chainId)),
      ),
    { from: header.number },
  )

/** Returns the given transactions of a block that did not revert. */
export const succeeded = (chain: Chain, header: Header, transactions: ReadonlyArray<Transaction>) =>
  Effect.map(chain.receiptsOf([{ header, transactions }]), (receipts) =>
    transactions.filter((one) => receipts.has(one) && receipts.get(one)!.status !== "reverted"),
  )
