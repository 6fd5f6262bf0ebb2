import { Context, Effect, Fiber, Stream, Struct } from "effect"
import {
  type Answers,
  backgroundJob,
  Egress,
  type Input,
  type Interest,
  Secrets,
  type Source,
  SourcePlugin,
  type SourceRun,
  SpareRequests,
  type Subject,
  type TransactionContext,
  UsePeer,
} from "../../../core/plugin/index.ts"
import { evmAddress } from "../../shared/evm-address.ts"
import { configuredStart, spareRequestsOf, urgently } from "../../shared/json-rpc/index.ts"
import { makeStartCheck } from "../../shared/json-rpc/old-head.ts"
import { lazyTestEvents } from "../../shared/test-events.ts"
import { withReadableAnswers } from "../../shared/unreadable.ts"
import { knownChain, LOCAL_CHAINS } from "./chains/table.ts"
import { recheckChain } from "./following/audit/recheck.ts"
import { spareRecheck } from "./following/audit/spare-recheck.ts"
import { chainIdOf } from "./chains/names.ts"
import { Config } from "./config.ts"
import { NODE_SECRETS, resolveEndpoints } from "../../shared/json-rpc/index.ts"
import { Rereads } from "./following/slow-reads/deferrals.ts"
import { deferralOf, DEFERRED } from "./following/slow-reads/stored.ts"
import { forecast } from "./setup/forecast.ts"
import { HeadAnnouncements, headListener } from "./following/head/announcements.ts"
import { readConfirmedHead } from "./following/head/confirmations.ts"
import { ledgerWarnings } from "./following/head/head-first.ts"
import { isLocalNode } from "./following/head/local-or-public.ts"
import { warnOfReplacedChain } from "./following/head/waiting.ts"
import { missedPayments } from "./setup/missed-payments.ts"
import { ChainPeer } from "./following/for-peers/peer.ts"
import { abiProblems } from "./inspection/given-abi.ts"
import { coinAsTokenWarnings, coinOverlapOf } from "./presets/mirrored-coin.ts"
import { readBlockTime } from "./reading/block-times.ts"
import { makeReader } from "./reading/questions.ts"
import { ShownInQueue } from "./reading/details/shown-proposals.ts"
import { makeChain } from "./reading/chain.ts"
import { CodeCheck } from "./reading/code-check.ts"
import { FilterCheck } from "./reading/filter-check.ts"
import { withRefusedLogs } from "./reading/logs/refused.ts"
import { ReadCheck } from "./reading/state/read-check.ts"
import { makeClients } from "./rpc/client.ts"
import { forgetFork, makeNodes } from "./rpc/nodes.ts"
import { followSubscription } from "./rpc/subscription.ts"
import { lacksTransaction, makeCheckPayment } from "./following/check-payment.ts"
import { runChain } from "./following/run.ts"
import { scanChain } from "./following/scan.ts"
import { paymentWarnings } from "./selectors/payment.ts"
import { describeSelector, hashWarnings, readSelector, reportsPayments, Selector } from "./selectors/selector.ts"
import { paymentScopeOf } from "./selectors/payment-scope.ts"
import { subjectsIn, watchedIn } from "./selectors/watched-in.ts"
import { resolveStart } from "./following/start.ts"
import { withoutRepeatedChanges } from "./sampling/gap-changes.ts"
import { checkSample } from "./sampling/notes.ts"
import { ANSWERS } from "./stored.ts"
import { oldListWarnings } from "./queues/safe/lists.ts"
import { makeSafeService, SafeService } from "./queues/safe/service.ts"
import { fingerprint } from "./wire/log-identity.ts"
import { evmWording } from "./wording/wording.ts"
import { askNodesOf } from "./reading/ask-nodes.ts"

export type { Payment } from "../../shared/payment.ts"
export { type EvmFunction, evmFunction, type EvmFunctionDefinition, type EvmFunctionTools } from "./typed/function.ts"
export * from "./typed/monitors.ts"
export type * from "./typed/payloads.ts"
export * from "./typed/test-function.ts"
/** The `config` of a network whose module is `evm-rpc`, as a program writes it. */
export type EvmRpcConfig = Input<typeof Config.Encoded>
/** The `selector` of a monitor on a network whose module is `evm-rpc`, as a program writes it. */
export type EvmRpcSelector = Input<typeof Selector.Encoded>

/**
 * Watches events, calls, transactions and blocks of an EVM chain over the JSON-RPC of its nodes.
 *
 * @example
 * ```ts
 * import { Config } from "effect"
 * import { defineNetwork } from "blockwatcher"
 * import evmRpc from "blockwatcher/plugins/evm-rpc"
 *
 * const eth = defineNetwork({
 *   id: "eth",
 *   module: evmRpc,
 *   config: { chain_id: 1, url: Config.Redacted("RPC_URL"), confirmations: 12 },
 * })
 * ```
 */
export default SourcePlugin.make({
  name: "evm-rpc",
  isChain: true,
  config: Config,
  selector: Selector,
  sensitive: [...NODE_SECRETS, "ws_url", "abi_services.*", "safe_service.*"],
  masksSecrets: true,
  resolvesSecretsLater: true,
  fixed: ["chain_id"],
  chainOf: ({ chain_id }) => `${chain_id}`,
  address: evmAddress,
  blockTimes: true,
  networkWait: ({ confirmations }) => confirmations,
  deferralKey: DEFERRED,
  deferredIn: deferralOf,
  describe: describeSelector,
  watchedIn,
  subjectsIn,
  readsChain: ({ chain_id }, name) => {
    const named = chainIdOf(name)
    if (named === undefined) return undefined
    // A local node may have forked that chain.
    return named === chain_id ? "yes" : LOCAL_CHAINS.has(chain_id) && !LOCAL_CHAINS.has(named) ? "maybe" : "no"
  },
  abiProblems,
  missingConsent: ({ abi_services, chain_id }) =>
    abi_services === undefined && !LOCAL_CHAINS.has(chain_id)
      ? { key: "abi_services", action: "send the addresses of contracts to Sourcify to look up their ABIs" }
      : undefined,
  presetKeys: ["safe_service"],
  ledgerDefault: { key: "audit", value: "receipts" },
  wording: evmWording,
  testEvents: lazyTestEvents<Config, Selector>(() => import("./diagnostics/test-events/events.ts")),
  presets: Effect.promise(async () => (await import("./presets/presets.ts")).PRESETS),
  recognise: (url, purpose, mayTrade) =>
    Effect.flatMap(
      Effect.promise(() => import("./setup/recognise.ts")),
      (loaded) => loaded.recogniseEvm(url, purpose, mayTrade),
    ),
  warnings: (selector, config, monitor) => [
    ...missedPayments(selector, config.chain_id, monitor?.isDerived),
    ...ledgerWarnings(config, reportsPayments(selector), monitor?.ledgerKeepers, monitor?.isDerived),
    ...coinAsTokenWarnings(selector, config.chain_id, monitor),
    ...oldListWarnings(selector, config),
    ...hashWarnings(selector),
    ...paymentWarnings(selector, readSelector(selector)),
  ],
  paymentScopeOf,
  overlapOf: (selector, config, predicate) => coinOverlapOf(selector, config.chain_id, predicate),
  make: Effect.fn("evm-rpc.make")(function* (config) {
    const egress = yield* Egress
    const secrets = yield* Secrets
    const { nodes: endpoints, socket } = yield* resolveEndpoints(config)
    const clients = makeClients(egress, endpoints, config.requests_per_second, yield* SpareRequests)
    const nodes = yield* makeNodes(clients, config.chain_id, config.max_block_range, withRefusedLogs)
    const services = Context.make(Egress, egress).pipe(Context.add(Secrets, secrets))
    const chain = makeChain(nodes, yield* UsePeer, { chainId: config.chain_id, services }, config)
    const chainWith = (answers: Answers = chain.answers) => ({ ...chain, answers })
    const announcements = new HeadAnnouncements()
    const rereads = new Rereads()
    const code = new CodeCheck(chain, config.chain_id)
    const filters = new FilterCheck(chain, config.max_block_range)
    const readCheck = new ReadCheck(nodes, chain.peers)
    const safeService = yield* makeSafeService(() => makeReader(nodes), config)
    const subscription =
      socket === null ? Effect.never : followSubscription(egress, socket, config.chain_id, headListener(announcements))
    // It reconnects by itself, so only a defect fails this job, and a minute without one counts as a success.
    const listen = backgroundJob("listen for new blocks", (working) =>
      Effect.raceFirst(subscription, Effect.andThen(Effect.delay(working, "1 minute"), Effect.never)),
    )
    // The socket opens with the first run and stays open between runs.
    const subscribe = yield* Effect.cached(Effect.forkIn(listen, yield* Effect.scope))
    const inspecting = Effect.promise(() => import("./inspection/inspect.ts"))
    const arrivals = Effect.promise(() => import("./inspection/holdings/arrivals.ts"))
    const source: Source<Selector> = {
      start: resolveStart(chain, config, yield* makeStartCheck),
      configuredStart: configuredStart(config),
      reusable: true,
      run: Effect.fnUntraced(function* (run: SourceRun<Selector>) {
        const subscribed = yield* subscribe
        const outcome = yield* Effect.raceFirst(
          runChain({ ...chainWith(run.answers), readCheck }, config, announcements, rereads, code, filters, run).pipe(
            Effect.provideService(SafeService, safeService),
            Effect.provideService(ShownInQueue, safeService.shownIn),
          ),
          Fiber.join(subscribed),
        )
        yield* warnOfReplacedChain(run, outcome)
        if (outcome._tag === "Invalidated") for (const node of nodes.list) forgetFork(node, outcome.from.primary)
        return outcome
      }),
      askNodes: askNodesOf(chain),
      checkPayment: yield* makeCheckPayment(chain, (through) => (range) => scanChain(through, config, range)),
      lacksTransaction: (block, transaction) => lacksTransaction(chain, block, transaction),
      blockAt: (number, end) => readBlockTime(chain, number, end),
      scan: (range) => rereads.afterDeferrals(range, (part) => scanChain(chainWith(part.answers), config, part)),
      head: urgently(readConfirmedHead(chain, config.confirmations)),
      isLocal: Effect.flatMap(nodes.preferred, (node) => isLocalNode(config.chain_id, node)),
      isTestnet: Effect.succeed(knownChain(config.chain_id)?.isTestnet === true),
      locate: Effect.fnUntraced(function* (subject: Subject, interest: Interest<Selector>) {
        const { locate } = yield* Effect.promise(() => import("./diagnostics/explain/locate.ts"))
        return yield* locate(chain, (range) => scanChain(chain, config, range), subject, interest)
      }),
      transaction: (hash: string, context: TransactionContext<Selector>) =>
        Effect.promise(() => import("./diagnostics/transaction/transaction.ts")).pipe(
          Effect.flatMap((loaded) => loaded.describeTransaction(chain, config, hash, context)),
          Effect.provideContext(services),
        ),
      spareRequests: spareRequestsOf(nodes),
      peer: new ChainPeer(chain, config),
      fingerprint,
      inspect: (address, options) =>
        inspecting.pipe(
          Effect.flatMap((loaded) => loaded.inspect(nodes, config, address, options)),
          Effect.provideContext(services),
        ),
      hasAcquired: (address, refresh) =>
        Effect.flatMap(arrivals, (loaded) => loaded.hasAcquired(nodes, address, refresh)),
      findArrivals: (holders, head) =>
        Effect.flatMap(arrivals, (loaded) => loaded.findArrivals(nodes, config.chain_id, holders, head)),
      forecast: (interests) => forecast(chain, config, interests),
      recheck: (request) =>
        rereads.afterDeferrals(request, (part) => {
          const reading = { ...chainWith(part.answers), keep: part.keep }
          const pieces = part.isSpare === true ? spareRecheck(reading, config, part) : recheckChain(reading, part)
          return Stream.mapEffect(pieces, (piece) => withoutRepeatedChanges(reading.answers, piece))
        }),
    }
    // Traces are large, and one that does not decode is simply read again.
    const checked = {
      ...Struct.omit(ANSWERS, ["trace", "uncheckedTrace"]),
      sample: { ...ANSWERS.sample, decode: checkSample },
    }
    return yield* withReadableAnswers(source, checked)
  }),
})
