/* What happens to a chain and its nodes. Each step takes no time, so it can happen between two requests of one read. */
import { beforeEachRequest } from "../world/network.ts"
import { sleep } from "../world/scheduler.ts"
import type { Fault, Snapshot, Transfer } from "./chains/chain.ts"
import { addFault, type Scene, STEP_MS } from "./scene.ts"

/** The customers whom payments go to, each as often as it is named. The last is never listed. */
const RECIPIENTS = [0, 0, 0, 1, 1, 2, 3, 4, 5]

export const makeChainSteps = (scene: Scene) => {
  const { chain, oracle, log } = scene
  const [random, moments] = [scene.randomFor("chain steps"), scene.randomFor("requests to nodes")]
  const forks: Array<Snapshot> = []
  /** Of several nodes, one always stays well. That is seldom the first, which is asked most. */
  const fallible = [...chain.urls.keys()].toSpliced(random.pick([0, -1, -1, -1]), chain.urls.length > 1 ? 1 : 0)
  /** The faulty nodes, each with what happens before it handles a request. */
  const faulty = new Map<number, ((cutConnection: () => void) => void) | undefined>()
  const countsPayments = scene.layout.plan !== "never"
  let lastAmount = 0
  let hasReturned = false

  for (const [node, url] of chain.urls.entries()) {
    beforeEachRequest(url, ({ socket }) => {
      chain.showOn(node)
      faulty.get(node)?.(() => socket.end())
    })
  }

  const newTransfers = (length = random.pick([0, 0, 1, 2])): ReadonlyArray<Transfer> =>
    Array.from({ length }, () => ({
      customer: random.pick(RECIPIENTS),
      amount: ++lastAmount,
    })).flatMap((transfer) => (countsPayments && random.chance(0.25) ? [transfer, transfer] : [transfer]))
  /** The transfers of one of so many new blocks. The middle of a long row has few, which keeps a seed cheap. */
  const transfersOf = (index: number, count: number) =>
    index < 5 || index >= count - 5 || random.chance(0.1) ? newTransfers() : []

  const mine = (count: number, transfers = transfersOf) => {
    for (let i = 0; i < count; i++) chain.mine(transfers(i, count))
    oracle.look()
    log(`the head is ${oracle.head}`)
  }

  const fork = (wanted = random.pick([1, 1, 2, 4, 8])) => {
    const depth = Math.min(wanted, oracle.head - 1)
    const abandoned = chain.isFinal ? [] : chain.blocks().slice(-depth)
    forks.push(chain.snapshot())
    chain.abandon(depth)
    log(`a fork abandons ${depth} blocks`)
    const length = abandoned.length + random.between(0, 2)
    // Real forks mostly hold the same payments again.
    mine(length, random.chance(countsPayments ? 0.5 : 0.3) ? () => abandoned.pop()?.transfers ?? [] : undefined)
  }

  /** Gives a well node a fault. */
  const afflict = (begin: (node: number) => (Partial<Fault> & { onRequest?: (cut: () => void) => void }) | null) => {
    const node = random.pick(fallible)
    if (faulty.has(node)) return
    chain.showOn(node)
    const fault = begin(node)
    if (fault === null) return
    faulty.set(node, fault.onRequest)
    addFault(scene, `node ${node} ${fault.says}`, () => {
      faulty.delete(node)
      fault.end?.()
    })
  }

  const answerFrom = (snapshot: Snapshot, share: number, says: string) =>
    afflict((node) => ({ says, onRequest: () => moments.chance(share) && snapshot.showOn(node) }))
  const balance = () => {
    const stale = forks.at(-1) ?? chain.snapshot()
    if (stale.showBodiesOn !== undefined && random.chance(0.4)) afflict(stale.showBodiesOn)
    else answerFrom(stale, 0.4, "is a load balancer with one stale machine")
  }

  return {
    mine,
    fork,
    /** Mines a block with a payment to each of these customers, and returns the payments. */
    pay: (...customers: ReadonlyArray<number>): ReadonlyArray<Transfer> => {
      const transfers = customers.map((customer) => ({ customer, amount: ++lastAmount }))
      mine(1, () => transfers)
      return transfers
    },
    /** Mines a block with more payments than one commit holds. */
    mineCrowded: () => mine(1, () => newTransfers(170)),
    /** Whether the server may have left blocks that were later on the chain again. */
    mayHaveReturned: () => !chain.isFinal && (hasReturned || chain.inventedForks.length > 0),
    areNodesWell: () => faulty.size === 0,
    /** Mines the blocks before the first start. A long past may have an old fork, on which a machine has stayed. */
    minePast: async () => {
      // Several monitors need several requests for a range, which can then reach different forks.
      const length = random.chance(Object.keys(chain.selectors).length > 1 ? 0.5 : 0.1) ? 80 : random.pick([3, 10])
      for (let i = 0; i < length; i++) {
        chain.mine(transfersOf(i, length))
        await sleep(STEP_MS)
      }
      oracle.look()
      if (length < 80 || random.chance(0.1)) return
      fork(length)
      balance()
    },
    steps: {
      mine: () => mine(random.pick([1, 1, 2, 5])),
      fork: () => fork(),
      "return to a fork": () => {
        if (forks.length === 0) return
        hasReturned = true
        random.pick(forks).revive()
        mine(Math.max(1, oracle.head + 1 - chain.blocks().at(-1)!.number))
      },
      lie: () => afflict(chain.lie),
      lag: () => answerFrom(random.pick([chain.snapshot(), ...forks.slice(-1)]), 1, "stays behind"),
      "load balancer": balance,
      "lose a node's answers": () =>
        afflict(() => ({ says: "loses answers", onRequest: (cut) => moments.chance(0.4) && cut() })),
    },
  }
}

export type ChainSteps = ReturnType<typeof makeChainSteps>
