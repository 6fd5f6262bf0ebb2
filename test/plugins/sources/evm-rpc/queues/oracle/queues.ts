/* Every kind of queue behind one interface, which takes a batch until only its time is missing. */
import { Effect } from "effect"
import type { Address } from "viem"
import type { Anvil } from "../../../../../support/anvil.ts"
import type { StoredProposal } from "../../../../../support/safe-service.ts"
import type { Choices } from "../../../../../support/seed.ts"
import { StandardContracts } from "../../../../../support/standard-contracts.ts"
import { wait } from "../../../../../support/wait.ts"
import {
  type Call,
  DELAY,
  deployCompoundGovernor,
  deployCompoundTimelock,
  deployDelay,
  deployGovernor,
  deployManagedWallet,
  deployMultiSend,
  deployTimelock,
  type TestQueue,
  VOTE,
} from "../queues.ts"
import { ALICE, BOB, CAROL, proposalsIn } from "../safe/safe-watch.ts"
import { type Act, act } from "./protocol.ts"

/** A batch that waits. */
interface Submitted {
  readonly id: string
  readonly run: Effect.Effect<unknown>
}

export interface OracleQueue {
  readonly name: string
  readonly address: Address
  readonly executor: Address
  /** Changes a batch into one that this kind of queue makes. */
  readonly adapt?: (batch: ReadonlyArray<Act>, random: Choices) => ReadonlyArray<Act>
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
  const contracts = new StandardContracts(chain)
  const batchOf = yield* wait(() => deployMultiSend(contracts))
  const ofAccount = yield* wait(() => deployManagedWallet(chain, CAROL.address))
  const ofSafe = yield* wait(() => deployManagedWallet(chain, safe))
  let nonce = 0n

  const proposeToSafe = ({ to, data, value = 0n, isDelegate }: Call) =>
    propose(safe, { to, data, value, operation: isDelegate ? 1 : 0, nonce: nonce++ }, [ALICE, BOB])

  // The governor accepts `relay` and its setters only while it runs a proposal.
  const relayed = ({ to, data, text }: Act): Act => ({
    ...act(governor.address, "relay(address,uint256,bytes)", to, 0n, data),
    text: `relay(${text})`,
  })
  const setterOf = (random: Choices) =>
    random.chance(0.5)
      ? act(governor.address, "setVotingDelay(uint48)", random.between(0, 1))
      : act(governor.address, "setVotingPeriod(uint32)", VOTE - random.between(1, 99))

  const queues: ReadonlyArray<OracleQueue> = [
    ofTimelock("OpenZeppelin's timelock", yield* wait(() => deployTimelock(chain))),
    ofTimelock("Zodiac's Delay", yield* wait(() => deployDelay(chain))),
    {
      ...governor,
      name: "OpenZeppelin's governor",
      adapt: (batch, random) => [
        ...batch.map((call) => (!call.isOwn && random.chance(0.4) ? relayed(call) : call)),
        ...(random.chance(0.5) ? [setterOf(random)] : []),
      ],
      submit: (batch) =>
        wait(async () => {
          const { id, queue, run } = await governor.propose(batch)
          await chain.client.increaseTime({ seconds: VOTE })
          await queue()
          return { id, run: wait(run) }
        }),
    },
    {
      ...ofAccount,
      name: "an AccessManager",
      submit: (batch, random) =>
        wait(async () => {
          const { scheduling, executing, direct } = ofAccount.stepsOf(batch)
          const send = (call: Call) => contracts.transact({ ...call, account: CAROL.address })
          const { logs } = await send(scheduling)
          const running = random.chance(0.5) ? executing : direct
          return { id: logs[0]!.topics[1]!, run: wait(() => send(running)) }
        }),
    },
    ofTimelock("Compound's timelock", yield* wait(() => deployCompoundTimelock(chain))),
    {
      name: "a Safe's queue",
      address: safe,
      executor: safe,
      submit: Effect.fnUntraced(function* (batch) {
        const proposal = yield* proposeToSafe(batch.length === 1 ? batch[0]! : batchOf(batch))
        return { id: proposal.safeTxHash, run: execute(proposal) }
      }),
    },
    {
      ...alpha,
      name: "Compound's governor",
      // Whoever runs its proposal must send the coin along, so the timelock would lose none.
      adapt: (batch) => batch.map((call) => (call.value ? { ...call, value: 0n, text: "an empty call" } : call)),
      submit: (batch) =>
        wait(async () => {
          const { id, endVote, queue, run } = await alpha.proposeBatch(batch)
          await endVote()
          await queue()
          return { id, run: wait(run) }
        }),
    },
    {
      name: "a Safe that schedules in an AccessManager",
      address: safe,
      executor: ofSafe.executor,
      submit: Effect.fnUntraced(function* (batch) {
        const { scheduling, executing } = ofSafe.stepsOf(batch)
        const proposal = yield* proposeToSafe(scheduling)
        const run = Effect.gen(function* () {
          yield* execute(proposal)
          yield* wait(() => chain.client.increaseTime({ seconds: DELAY }).then(() => chain.mine(1)))
          yield* execute(yield* proposeToSafe(executing))
        })
        return { id: proposal.safeTxHash, run }
      }),
    },
  ]
  return queues
})
