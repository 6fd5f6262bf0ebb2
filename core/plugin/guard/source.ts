import { type Context, Effect, type Scope, Stream } from "effect"
import type { Answers } from "../contract/answers.ts"
import type { Located } from "../contract/locate.ts"
import type { RecheckRequest, Source, SourceRun } from "../contract/source.ts"
import { awaitable } from "./awaitable.ts"
import { callHook, memberOf, streamHook } from "./call.ts"
import { asDefect, asRunError, asSourceError } from "./failures.ts"
import { exposeAnswers, guardRun, reasonOf } from "./run.ts"
import { checked, finite, immediate, type Shape, text, texts } from "./shape.ts"
import * as shapes from "./source-shapes.ts"

const ask = (hook: string, expected: Shape, call: () => unknown) => callHook(hook, call, asSourceError, expected)

const read = <Request extends Pick<SourceRun<unknown>, "answers" | "waiting"> & Pick<RecheckRequest<unknown>, "keep">>(
  hook: string,
  expected: Shape,
  request: Request,
  call: (request: Request) => unknown,
) =>
  Effect.map(Effect.context<never>(), (services) => {
    const { answers, keep, waiting } = request
    const expose = (plain: Answers) => exposeAnswers(plain, (effect) => awaitable(effect, services))
    const given = {
      ...request,
      ...(answers && keep && { keep: expose({ ...answers, put: keep }).put }),
      ...(answers && { answers: expose(answers) }),
      ...(waiting && { waiting: (reason: unknown) => awaitable(waiting(reasonOf(reason)), services) }),
    }
    return streamHook(hook, () => call(given), asSourceError, expected)
  }).pipe(Stream.unwrap)

const guardLocated = (located: Located, services: Context.Context<never>): Located => {
  if (located._tag === "Malformed") return located
  const includes: typeof located.includes = (event) => immediate("includes", located.includes(event))
  if (located._tag === "Absent") return { _tag: "Absent", reason: located.reason, includes }
  const contents = Effect.provideContext(ask("contents", texts, memberOf(located, "contents")), services)
  return { _tag: "Found", primary: located.primary, hash: located.hash, includes, contents }
}

/**
 * A source that keeps the contract, whatever the plugin's does. Throws if that is no source.
 *
 * @param openScope gives each run the scope for its resources
 */
export const guardSource = (
  source: Source<unknown>,
  openScope: Effect.Effect<Scope.Scope, never, Scope.Scope>,
): Source<unknown> => {
  checked("the result of make", shapes.builtSource, source)
  const { configuredStart } = source
  return {
    start: callHook("start", memberOf(source, "start"), asRunError, shapes.cursor),
    run: (run) => guardRun(source, run, openScope),
    scan: (range) => read("scan", shapes.scannedBatch, range, (given) => source.scan(given)),
    ...(source.recheck && {
      recheck: (request) => read("recheck", shapes.recheckedPiece, request, (given) => source.recheck!(given)),
    }),
    ...(source.head && { head: ask("head", shapes.head, memberOf(source, "head")) }),
    ...(source.chainOfNodes && { chainOfNodes: ask("chainOfNodes", text, memberOf(source, "chainOfNodes")) }),
    ...(source.askNodes && {
      askNodes: (question) => ask("askNodes", shapes.nodeAnswers, () => source.askNodes!(question)),
    }),
    ...(source.checkPayment && {
      checkPayment: (claim) => ask("checkPayment", shapes.paymentCheck, () => source.checkPayment!(claim)),
    }),
    ...(source.lacksTransaction && {
      lacksTransaction: (block, transaction) =>
        ask("lacksTransaction", shapes.boolean, () => source.lacksTransaction!(block, transaction)),
    }),
    ...(source.isLocal && { isLocal: ask("isLocal", shapes.boolean, memberOf(source, "isLocal")) }),
    ...(source.isTestnet && { isTestnet: ask("isTestnet", shapes.boolean, memberOf(source, "isTestnet")) }),
    ...(source.blockAt && {
      blockAt: (primary, end) => ask("blockAt", shapes.blockTime, () => source.blockAt!(primary, end)),
    }),
    ...(source.locate && {
      locate: (subject, interest) =>
        ask("locate", shapes.located, () => source.locate!(subject, interest)).pipe(
          Effect.zipWith(Effect.context<never>(), guardLocated),
        ),
    }),
    ...(source.transaction && {
      transaction: (...args) => ask("transaction", shapes.transaction, () => source.transaction!(...args)),
    }),
    ...(source.inspect && { inspect: (...args) => ask("inspect", shapes.inspection, () => source.inspect!(...args)) }),
    ...(source.hasAcquired && {
      hasAcquired: (...args) => ask("hasAcquired", shapes.boolean, () => source.hasAcquired!(...args)),
    }),
    ...(source.findArrivals && {
      findArrivals: (...args) => ask("findArrivals", shapes.arrivals, () => source.findArrivals!(...args)),
    }),
    ...(source.forecast && {
      forecast: (interests) => ask("forecast", shapes.forecast, () => source.forecast!(interests)),
    }),
    ...(source.spareRequests && {
      spareRequests: (node, wanted) =>
        callHook("spareRequests", () => source.spareRequests!(node, wanted), asDefect, finite),
    }),
    ...(configuredStart && { configuredStart }),
    ...(source.fingerprint && {
      fingerprint: (event) => checked("the result of fingerprint", shapes.identifier, source.fingerprint!(event)),
    }),
    ...(source.peer !== undefined && { peer: source.peer }),
    ...(source.reusable && { reusable: true }),
  }
}
