import { hash } from "node:crypto"
import { Effect, Result } from "effect"
import { encodeAbiParameters, parseAbiParameters, toFunctionSelector } from "viem/utils"
import type { FieldValue, SourceError } from "../../../../core/plugin/index.ts"
import { codeAt, fetchLatestHeader } from "../reading/block-reads.ts"
import { getLogs } from "../reading/logs/get-logs.ts"
import type { ReadBlock } from "../reading/state/node-reader.ts"
import { readState } from "../reading/state/reader.ts"
import type { LogFilter } from "../routing/log-filter.ts"
import { RpcFailure, unavailable } from "../rpc/errors.ts"
import type { Nodes } from "../rpc/nodes.ts"
import { type StateRequest, stateRequest } from "../selectors/reads/request.ts"
import { exactFit, outputDecoder, slotDecoder } from "../selectors/reads/values.ts"
import type { Getter } from "../standards/standard.ts"
import { nameParameters } from "../wire/abi.ts"
import { type Log, readLogs } from "../wire/logs.ts"
import { areDigits, MalformedAnswer, show, ZERO_ADDRESS } from "../wire/values.ts"
import { retryTransient, withRetries } from "./retry.ts"

/** A read, and how to decode its answer. The value is null if the call reverts or the answer has another type. */
export interface Question {
  readonly request: StateRequest
  readonly decode: (answer: string | null) => FieldValue
}

/** A call of a function, such as `view(token, "balanceOf(address)", "uint256", [owner])`. */
export const view = (
  address: string,
  signature: string,
  returns: string,
  args: ReadonlyArray<unknown> = [],
): Question => {
  const inputs = signature.slice(signature.indexOf("(") + 1, -1)
  const data = inputs === "" ? "" : encodeAbiParameters(parseAbiParameters(inputs), args).slice(2)
  const outputs = nameParameters(parseAbiParameters(returns))
  const [decode, fits] = [outputDecoder(outputs), exactFit(outputs)]
  return {
    request: stateRequest("view", address, toFunctionSelector(signature) + data),
    decode: (answer) => {
      const value = decode(answer)
      return value !== null && fits(answer!) ? value : null
    },
  }
}

export const questionOf = (address: string, { signature, returns, args }: Getter): Question =>
  view(address, signature, returns, args)

export const inSlot = (address: string, slot: string, type = "address"): Question => ({
  request: stateRequest("storage", address, slot),
  decode: slotDecoder(type),
})

/** Whether an answer is an address other than zero. */
export const isSet = (value: unknown): value is string => typeof value === "string" && value !== ZERO_ADDRESS

/** Asks one question for each item, and returns the answers in their order. */
export const askEach = <A>(
  reader: Reader,
  items: ReadonlyArray<A>,
  question: (item: A) => Question,
): Effect.Effect<ReadonlyArray<FieldValue>, SourceError> =>
  items.length === 0
    ? Effect.succeed([])
    : Effect.map(reader.ask(Object.fromEntries(items.map((item, i) => [i, question(item)]))), Object.values)

/** Reads at the head of the chain. A node's failure is never taken for a contract's refusal. */
export interface Reader {
  readonly code: (address: string) => Effect.Effect<Buffer, SourceError>
  /** A contract's logs since the first block; null if no node gives them in one quick answer. */
  readonly allLogs: (address: string, topics: LogFilter["topics"]) => Effect.Effect<ReadonlyArray<Log> | null>
  readonly ask: <Name extends string>(
    questions: Readonly<Record<Name, Question>>,
  ) => Effect.Effect<Record<Name, FieldValue>, SourceError>
}

/** How long a node may take for all past logs of a contract, such as its grants of roles. */
const ALL_LOGS_MS = 5_000

const readCode = (answer: unknown): Buffer => {
  if (typeof answer === "string" && answer.startsWith("0x") && areDigits(answer, 2))
    return Buffer.from(answer.slice(2), "hex")
  throw new MalformedAnswer(`a contract's code should be hex data, but is ${show(answer)}`)
}

/** The checksums of the reads that have reverted. Most questions do, and it takes a call for each to be sure of that. */
export interface Reverts {
  readonly earlier: ReadonlySet<string>
  readonly now: Set<string>
}

const checksumOf = ({ key }: StateRequest): string => hash("sha256", key, "base64").slice(0, 8)

/** Reads the state after a block, and asks again for what a passing failure has left unread. */
const readWithRetries = Effect.fnUntraced(function* (
  nodes: Nodes,
  block: ReadBlock,
  requests: ReadonlyArray<StateRequest>,
) {
  const answers = new Map<string, string | null>()
  const readRest = Effect.gen(function* () {
    const rest = requests.filter(({ key }) => !answers.has(key))
    const state = yield* readState(nodes, block, rest)
    for (const [key, answer] of state.answers) answers.set(key, answer)
    const failure = state.unread.values().find(({ exceedsLimits }) => !exceedsLimits)
    if (failure === undefined) return answers
    return yield* new RpcFailure({ kind: failure.isTemporary ? "overload" : "refused", reason: failure.reason })
  })
  return yield* Effect.catchTag(retryTransient(readRest), "RpcFailure", unavailable)
})

export const makeReader = (nodes: Nodes, reverts?: Reverts): Reader => ({
  code: (address) =>
    withRetries(nodes)
      .use(({ client }) => Effect.flatMap(client.call(codeAt(address)), (code) => client.read(() => readCode(code))))
      .pipe(Effect.catchTag("RpcFailure", unavailable)),
  // Many nodes refuse such a range, which must not count against them.
  allLogs: (address, topics) =>
    Effect.gen(function* () {
      const call = getLogs({ address: [address], topics }, { fromBlock: "0x0", toBlock: "latest" })
      for (const { client } of nodes.ready({})) {
        const read = yield* Effect.result(
          Effect.flatMap(retryTransient(client.call(call)), (raw) => client.read(() => readLogs(raw, 0, Infinity))),
        )
        if (Result.isSuccess(read)) return read.success.logs
      }
      return null
    }).pipe(Effect.timeoutOrElse({ duration: ALL_LOGS_MS, orElse: () => Effect.succeed(null) })),
  ask: Effect.fnUntraced(function* <Name extends string>(questions: Readonly<Record<Name, Question>>) {
    const head = yield* Effect.catchTag(withRetries(nodes).use(fetchLatestHeader), "RpcFailure", unavailable)
    const asked = Object.entries<Question>(questions)
    const requests = asked.map(([, { request }]) => request)
    const reverted = new Set(requests.filter((request) => reverts?.earlier.has(checksumOf(request))))
    const answers = yield* readWithRetries(nodes, { ...head, orLater: true, reverted }, requests)
    for (const request of requests) if (answers.get(request.key) === null) reverts?.now.add(checksumOf(request))
    const values = asked.map(([name, { request, decode }]) => [name, decode(answers.get(request.key) ?? null)])
    return Object.fromEntries(values) as Record<Name, FieldValue>
  }),
})
