import { hash } from "node:crypto"
import { Effect, Result } from "effect"
import { encodeAbiParameters, parseAbiParameters, toFunctionSelector } from "viem/utils"
import type { FieldValue, SourceError } from "../../../../core/plugin/index.ts"
import { codeAt, fetchLatestHeader } from "./block-reads.ts"
import { getLogs } from "./logs/get-logs.ts"
import type { ReadBlock } from "./state/node-reader.ts"
import { readState } from "./state/reader.ts"
import type { LogFilter } from "../routing/log-filter.ts"
import { isTransient, RpcFailure, unavailable } from "../rpc/errors.ts"
import type { Nodes } from "../rpc/nodes.ts"
import { type StateRequest, stateRequest } from "../selectors/reads/request.ts"
import { exactFit, outputDecoder, slotDecoder } from "../selectors/reads/values.ts"
import type { Getter } from "../standards/standard.ts"
import { nameParameters } from "../wire/abi.ts"
import { canDelegate, holdsHash, outlineOf, parseCode } from "../wire/code.ts"
import type { Header } from "../wire/header.ts"
import { type Log, readLogs } from "../wire/logs.ts"
import { MalformedAnswer, show, ZERO_ADDRESS } from "../wire/values.ts"
import { ControlTimer } from "./control-timer.ts"
import { searchRecent } from "./logs/search-back.ts"
import { nodesToTry, retryTransient, withRetries } from "./retry.ts"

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
  const decode = outputDecoder(outputs)
  const fits = exactFit(outputs)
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
  /** Declares all the code that can run for an address. A revert of a function that it lacks then needs no proof. */
  readonly runsOnly: (address: string, codes: ReadonlyArray<Buffer>) => void
  /** A contract's logs since the first block; null if no node gives them in one quick answer. */
  readonly allLogs: (address: string, topics: LogFilter["topics"]) => Effect.Effect<ReadonlyArray<Log> | null>
  /** A contract's logs in the newest blocks, as far as a few calls reach. It is for nodes that refuse `allLogs`. */
  readonly recentLogs: (address: string, topics: LogFilter["topics"]) => Effect.Effect<ReadonlyArray<Log>>
  readonly ask: <Name extends string>(
    questions: Readonly<Record<Name, Question>>,
  ) => Effect.Effect<Record<Name, FieldValue>, SourceError>
}

/** How long a node may take for all past logs of a contract, such as its grants of roles. */
const ALL_LOGS_MS = { usual: 5_000, patient: 40_000 }

/** The ranges of `recentLogs`. With 10,000 blocks each, they are four days of Ethereum. */
const RECENT_RANGES = 3

const readCode = (answer: unknown): Buffer => {
  const code = parseCode(answer)
  if (code !== null) return code
  throw new MalformedAnswer(`a contract's code should be hex data, but is ${show(answer)}`)
}

/** The checksums of the reads that have reverted. It takes a call for each to be sure of that. */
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

/** Reads all past logs of a contract. Many nodes refuse such a range, which must not count against them. */
const readAllLogs = Effect.fnUntraced(function* (nodes: Nodes, timer: ControlTimer, filter: LogFilter) {
  const call = getLogs(filter, { fromBlock: "0x0", toBlock: "latest" })
  let outage: string | undefined
  for (const { client } of yield* nodesToTry(nodes)) {
    const read = yield* Effect.result(
      Effect.flatMap(retryTransient(client.call(call)), (raw) => client.read(() => readLogs(raw, 0, Infinity))),
    )
    if (Result.isSuccess(read)) return read.success.logs
    if (isTransient(read.failure)) outage = read.failure.reason
  }
  timer.unfinished ??= outage
  return null
})

/** What the reads of one inspection share. */
interface SharedByReads {
  /** The head when the inspection began. Without it, each read asks for the head. */
  readonly head?: Header | null
  readonly reverts?: Reverts
  /** The timer of `allLogs`. */
  readonly timer?: ControlTimer
}

export const makeReader = (
  nodes: Nodes,
  { head, reverts, timer = new ControlTimer(false) }: SharedByReads = {},
): Reader => {
  const running = new Map<string, ReadonlyArray<Buffer>>()
  const runsOnly: Reader["runsOnly"] = (address, codes) => {
    // Code without a dispatcher, such as the placeholder of a precompile, does not show its functions.
    if (outlineOf(codes.at(-1)!).selectors.size > 0) running.set(address, codes)
  }
  const isAbsent = ({ kind, address, data }: StateRequest): boolean =>
    kind === "view" && running.get(address)?.some((code) => holdsHash(code, data.slice(0, 10))) === false
  const currentBlock = head
    ? Effect.succeed({ ...head, atLatest: true })
    : Effect.catchTag(withRetries(nodes).use(fetchLatestHeader), "RpcFailure", unavailable)
  return {
    runsOnly,
    code: Effect.fnUntraced(function* (address) {
      const code = yield* withRetries(nodes)
        .use(({ client }) => Effect.flatMap(client.call(codeAt(address)), (raw) => client.read(() => readCode(raw))))
        .pipe(Effect.catchTag("RpcFailure", unavailable))
      if (!canDelegate(code)) runsOnly(address, [code])
      return code
    }),
    allLogs: (address, topics) =>
      timer
        .limit(
          readAllLogs(nodes, timer, { address: [address], topics }),
          ALL_LOGS_MS.usual,
          // A node that hangs for all such requests must leave time for the controllers that getters name.
          timer.unfinished === undefined ? ALL_LOGS_MS.patient : ALL_LOGS_MS.usual,
        )
        .pipe(Effect.orElseSucceed(() => null)),
    recentLogs: (address, topics) =>
      head && timer.unfinished === undefined
        ? Effect.map(
            searchRecent(nodes, [{ address: [address], topics }], [0, head.number], RECENT_RANGES),
            ({ logs }) => logs.toSorted((a, b) => a.block - b.block),
          )
        : Effect.succeed([]),
    ask: Effect.fnUntraced(function* <Name extends string>(questions: Readonly<Record<Name, Question>>) {
      const asked = Object.entries<Question>(questions)
      const requests = asked.map(([, { request }]) => request)
      const absent = new Set(requests.filter(isAbsent))
      const reverted = new Set(requests.filter((one) => absent.has(one) || reverts?.earlier.has(checksumOf(one))))
      const answers = yield* readWithRetries(nodes, { ...(yield* currentBlock), orLater: true, reverted }, requests)
      for (const one of requests)
        if (answers.get(one.key) === null && !absent.has(one)) reverts?.now.add(checksumOf(one))
      const values = asked.map(([name, { request, decode }]) => [name, decode(answers.get(request.key) ?? null)])
      return Object.fromEntries(values) as Record<Name, FieldValue>
    }),
  }
}
