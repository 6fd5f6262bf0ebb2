/* Every kind of queue behind one interface, which takes a batch until only its time is missing. */
import { Effect } from "effect"
import type { Address } from "viem"
import type { Anvil } from "../../../../../support/anvil.ts"
import type { StoredProposal } from "../../../../../support/safe-service.ts"
import type { Choices } from "../../../../../support/seed.ts"
import { callData, StandardContracts } from "../../../../../support/standard-contracts.ts"
import { wait } from "../../../../../support/wait.ts"
import {
  deployCompoundGovernor,
  deployCompoundTimelock,
  deployDelay,
  deployGovernor,
  deployMultiSend,
  deployTimelock,
  type TestQueue,
  VOTE,
} from "../queues.ts"
import { ALICE, BOB, proposalsIn } from "../safe/safe-watch.ts"
import type { Act } from "./protocol.ts"

/** A batch that waits. */
interface Submitted {
  readonly id: string
  readonly run: Effect.Effect<unknown>
}

export interface OracleQueue {
  readonly name: string
  readonly address: Address
  readonly executor: Address
  readonly submit: (batch: ReadonlyArray<Act>, random: Choices) => Effect.Effect<Submitted>
}

const ofTimelock = (name: string, { address, executor, schedule }: TestQueue): OracleQueue => ({
  name,
  address,
  executor,
  submit: (batch) =>
    Effect.map(
      wait(() => schedule(...batch)),
      ({ id, run }) => ({ id, run: wait(run) }),
    ),
})

/** Deploys one queue of each kind. */
export const deployQueues = Effect.fnUntraced(function* (chain: Anvil, service: { proposals: Array<StoredProposal> }) {
  const governor = yield* wait(() => deployGovernor(chain))
  const alpha = yield* wait(() => deployCompoundGovernor(chain))
  const { deploySafe, propose, execute } = proposalsIn(chain, service)
  const safe = yield* deploySafe([ALICE.address, BOB.address], 2)
  const batchOf = yield* wait(() => deployMultiSend(new StandardContracts(chain)))
  let nonce = 0n

  /** The governor accepts `relay` only while it runs a proposal, so such a call reverts in a simulation. */
  const relayed = ({ to, data }: Act) => ({
    to: governor.address,
    data: callData("relay(address,uint256,bytes)", to, 0n, data),
  })

  const queues: ReadonlyArray<OracleQueue> = [
    ofTimelock("OpenZeppelin's timelock", yield* wait(() => deployTimelock(chain))),
    ofTimelock("Zodiac's Delay", yield* wait(() => deployDelay(chain))),
    {
      ...governor,
      name: "OpenZeppelin's governor",
      submit: (batch, random) =>
        wait(async () => {
          const { id, queue, run } = await governor.propose(
            batch.map((act) => (!act.isOwn && random.chance(0.4) ? relayed(act) : act)),
          )
          await chain.client.increaseTime({ seconds: VOTE })
          await queue()
          return { id, run: wait(run) }
        }),
    },
    ofTimelock("Compound's timelock", yield* wait(() => deployCompoundTimelock(chain))),
    {
      name: "a Safe's queue",
      address: safe,
      executor: safe,
      submit: Effect.fnUntraced(function* (batch) {
        const { to, data, isDelegate } = batch.length === 1 ? batch[0]! : batchOf(batch)
        const proposal = yield* propose(safe, { to, data, operation: isDelegate ? 1 : 0, nonce: nonce++ }, [ALICE, BOB])
        return { id: proposal.safeTxHash, run: execute(proposal) }
      }),
    },
    {
      ...alpha,
      name: "Compound's governor",
      submit: (batch) =>
        wait(async () => {
          const { id, endVote, queue, run } = await alpha.proposeBatch(batch)
          await endVote()
          await queue()
          return { id, run: wait(run) }
        }),
    },
  ]
  return queues
})
