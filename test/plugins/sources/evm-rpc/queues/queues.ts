/* Real timelocks, governors and Delay modules, behind one interface for tests. */
import { createRequire } from "node:module"
import { type Address, concat, encodeAbiParameters, encodePacked, type Hex, keccak256, pad, toHex } from "viem"
import { getContractAddress, parseAbiParameters, size, zeroAddress, zeroHash } from "viem"
import { ACCOUNT, type Anvil } from "../../../../support/anvil.ts"
import control from "../../../../support/contracts/Control.json" with { type: "json" }
import governance from "../../../../support/contracts/Governance.json" with { type: "json" }
import published from "../../../../support/contracts/published.json" with { type: "json" }
import { callData, openZeppelin, StandardContracts } from "../../../../support/standard-contracts.ts"

export const DELAY = 2 * 86_400

export interface Call {
  readonly to: Address
  readonly data: Hex
  readonly value?: bigint
  /** Only a Safe can make a delegate call. */
  readonly isDelegate?: boolean
}

/** A call that has been made to wait. */
export interface Scheduled {
  /** The key of its alert. */
  readonly id: string
  readonly run: () => Promise<{ readonly transactionHash: Hex }>
  readonly cancel: () => Promise<unknown>
}

export interface TestQueue {
  readonly address: Address
  /** The contract that makes the calls. */
  readonly executor: Address
  readonly schedule: (...calls: ReadonlyArray<Call>) => Promise<Scheduled>
}

const listsOf = (calls: ReadonlyArray<Call>) =>
  [calls.map(({ to }) => to), calls.map(({ value = 0n }) => value), calls.map(({ data }) => data)] as const

const BATCH = "address[],uint256[],bytes[]"

export const deployTimelock = async (chain: Anvil, delay = DELAY): Promise<TestQueue> => {
  const contracts = new StandardContracts(chain)
  const types = "uint256, address[], address[], address"
  const address = await contracts.deploy(
    openZeppelin("TimelockController"),
    types,
    BigInt(delay),
    [ACCOUNT],
    [zeroAddress],
    ACCOUNT,
  )
  let salts = 0
  const schedule: TestQueue["schedule"] = async (...calls) => {
    const operation = [...listsOf(calls), zeroHash, pad(toHex(++salts))]
    const { logs } = await contracts.send(
      address,
      `scheduleBatch(${BATCH},bytes32,bytes32,uint256)`,
      ...operation,
      BigInt(delay),
    )
    const id = logs[0]!.topics[1]!
    return {
      id,
      run: () => contracts.send(address, `executeBatch(${BATCH},bytes32,bytes32)`, ...operation),
      cancel: () => contracts.send(address, "cancel(bytes32)", id),
    }
  }
  return { address, executor: address, schedule }
}

/** Compound's timelock, as Uniswap has deployed it. A batch is one call of it for each transaction of a block. */
export const deployCompoundTimelock = async (chain: Anvil): Promise<TestQueue> => {
  const contracts = new StandardContracts(chain)
  const safe = await contracts.safe("1.4.1")
  const address = await contracts.deploy(published.CompoundTimelock, "address, uint256", safe, BigInt(DELAY))
  const batchOf = await deployMultiSend(contracts)
  const schedule: TestQueue["schedule"] = async (...calls) => {
    const eta = (await chain.client.getBlock()).timestamp + BigInt(DELAY + 600)
    const forEach = (name: string) => {
      const signature = `${name}(address,uint256,string,bytes,uint256)`
      const batch = batchOf(
        calls.map(({ to, data, value = 0n }) => ({ to: address, data: callData(signature, to, value, "", data, eta) })),
      )
      const signed = [0n, 0n, 0n, zeroAddress, zeroAddress, `${pad(ACCOUNT)}${"00".repeat(32)}01`]
      const execute = "execTransaction(address,uint256,bytes,uint8,uint256,uint256,uint256,address,address,bytes)"
      return contracts.send(safe, execute, batch.to, 0n, batch.data, 1, ...signed)
    }
    const { logs } = await forEach("queueTransaction")
    return {
      id: logs[0]!.topics[1]!,
      run: () => forEach("executeTransaction"),
      cancel: () => forEach("cancelTransaction"),
    }
  }
  return { address, executor: address, schedule }
}

/** Returns a function that packs calls into one delegate call. */
export const deployMultiSend = async (contracts: StandardContracts) => {
  const artifact = "safe-1.4.1/build/artifacts/contracts/libraries/MultiSend.sol/MultiSend.json"
  const multiSend = await contracts.deploy(createRequire(import.meta.url)(artifact))
  return (calls: ReadonlyArray<Call>): Call => {
    const types = ["uint8", "address", "uint256", "uint256", "bytes"]
    const entries = calls.map(({ to, data, value = 0n }) =>
      encodePacked(types, [0, to, value, BigInt(size(data)), data]),
    )
    return { to: multiSend, data: callData("multiSend(bytes)", concat(entries)), isDelegate: true }
  }
}

/** A Safe with a Delay module, in which the first account can queue calls. */
export const deployDelay = async (chain: Anvil, expiration = 0): Promise<TestQueue> => {
  const contracts = new StandardContracts(chain)
  const safe = await contracts.safe("1.4.1")
  const types = "address, address, address, uint256, uint256"
  const address = await contracts.deploy(published.Delay, types, safe, safe, safe, BigInt(DELAY), BigInt(expiration))
  await contracts.execute(safe, safe, callData("enableModule(address)", address))
  await contracts.execute(safe, address, callData("enableModule(address)", ACCOUNT))
  const batchOf = await deployMultiSend(contracts)
  const schedule: TestQueue["schedule"] = async (...calls) => {
    const { to, data, value = 0n, isDelegate } = calls.length === 1 ? calls[0]! : batchOf(calls)
    const send = (name: string) =>
      contracts.send(address, `${name}(address,uint256,bytes,uint8)`, to, value, data, isDelegate ? 1 : 0)
    const nonce = BigInt((await send("execTransactionFromModule")).logs[0]!.topics[1]!)
    return {
      id: `${nonce}`,
      run: () => send("executeNextTx"),
      cancel: () => contracts.execute(safe, address, callData("setTxNonce(uint256)", nonce + 1n)),
    }
  }
  return { address, executor: safe, schedule }
}

/** An AccessManager, and a wallet under it whose batches `caller` must schedule. */
export const deployManagedWallet = async (chain: Anvil, caller: Address) => {
  const contracts = new StandardContracts(chain)
  const address = await contracts.deploy(openZeppelin("AccessManager"), "address", ACCOUNT)
  const executor = await contracts.deploy(control.ManagedWallet, "address", address)
  await contracts.send(address, "grantRole(uint64,address,uint32)", 0n, caller, DELAY)
  /** Returns the call that schedules a batch, and the two that can run it. */
  const stepsOf = (calls: ReadonlyArray<Call>) => {
    const data = callData(`run(${BATCH})`, ...listsOf(calls))
    return {
      scheduling: { to: address, data: callData("schedule(address,bytes,uint48)", executor, data, 0) },
      executing: { to: address, data: callData("execute(address,bytes)", executor, data) },
      direct: { to: executor, data },
    }
  }
  return { address, executor, stepsOf }
}

/** How long the vote on a proposal takes, in seconds. */
export const VOTE = 20 * 3600

export const STRANGER = "0x3C44CdDdB6a900fa2b585dd299e03d12FA4293BC"

/** The events of the settings of OpenZeppelin's governor. */
export const GOVERNOR_ABI = [
  "event VotingDelaySet(uint256 oldVotingDelay, uint256 newVotingDelay)",
  "event VotingPeriodSet(uint256 oldVotingPeriod, uint256 newVotingPeriod)",
]

/** OpenZeppelin's governor, and the timelock that runs its proposals. */
export const deployGovernor = async (chain: Anvil) => {
  const contracts = new StandardContracts(chain)
  const timelock = await deployTimelock(chain)
  const address = await contracts.deploy(governance.Senate, "address", timelock.address)
  await contracts.send(timelock.address, "grantRole(bytes32,address)", keccak256(toHex("PROPOSER_ROLE")), address)
  let proposals = 0
  /** A stranger proposes, and the first account votes for it at once unless it `isOpposed`. */
  const propose = async (calls: ReadonlyArray<Call>, isOpposed = false) => {
    const description = `# Tidy up, part ${++proposals}`
    const proposal = [...listsOf(calls), keccak256(toHex(description))] as const
    const data = callData(`propose(${BATCH},string)`, ...listsOf(calls), description)
    await contracts.transact({ account: STRANGER, to: address, data })
    const id = BigInt(keccak256(encodeAbiParameters(parseAbiParameters(`${BATCH},bytes32`), proposal)))
    await chain.client.increaseTime({ seconds: 2 })
    await contracts.send(address, "castVote(uint256,uint8)", id, isOpposed ? 0 : 1)
    const send = (name: string) => contracts.send(address, `${name}(${BATCH},bytes32)`, ...proposal)
    return { id: `${id}`, queue: () => send("queue"), run: () => send("execute") }
  }
  return { address, executor: timelock.address, timelock, propose }
}

/** Code that answers every call with 2^90, which as a number of votes is above the quorum of Uniswap's governor. */
const MANY_VOTES = "0x6001605a1b5f5260205ff3"

/** Compound's `GovernorAlpha` and its timelock, as Uniswap has deployed them. Every account can pass a proposal alone. */
export const deployCompoundGovernor = async (chain: Anvil) => {
  const contracts = new StandardContracts(chain)
  const votes = pad("0x707e5", { size: 20 })
  await chain.client.setCode({ address: votes, bytecode: MANY_VOTES })
  const nonce = BigInt(await chain.client.getTransactionCount({ address: ACCOUNT }))
  const address = getContractAddress({ from: ACCOUNT, nonce: nonce + 1n })
  const executor = await contracts.deploy(published.CompoundTimelock, "address, uint256", address, BigInt(DELAY))
  await contracts.deploy(published.GovernorAlpha, "address, address", executor, votes)
  let proposals = 0n
  const submit = async (calls: ReadonlyArray<Call>, signatures: ReadonlyArray<string>) => {
    const [targets, values, inputs] = listsOf(calls)
    const signature = "propose(address[],uint256[],string[],bytes[],string)"
    await contracts.send(address, signature, targets, values, signatures, inputs, "Tidy up")
    const id = ++proposals
    await chain.mine(2)
    await contracts.send(address, "castVote(uint256,bool)", id, true)
    /** A vote lasts 40,320 blocks, so this overwrites its `endBlock`: the ninth word of the proposal in the mapping of slot 3. */
    const endVote = async () => {
      const index = toHex(BigInt(keccak256(concat([pad(toHex(id)), pad("0x3")]))) + 8n, { size: 32 })
      await chain.client.setStorageAt({ address, index, value: pad("0x1") })
    }
    const send = (name: string) => () => contracts.send(address, `${name}(uint256)`, id)
    return { id: `${id}`, endVote, queue: send("queue"), run: send("execute") }
  }
  /** Proposes one call, whose function the governor takes as text, and votes for it. */
  const propose = (to: Address, signature: string, ...args: ReadonlyArray<unknown>) =>
    submit([{ to, data: `0x${callData(signature, ...args).slice(10)}` }], [signature])
  /** Proposes calls with their whole inputs, and votes for them. */
  const proposeBatch = (calls: ReadonlyArray<Call>) =>
    submit(
      calls,
      Array.from(calls, () => ""),
    )
  return { address, executor, propose, proposeBatch }
}
