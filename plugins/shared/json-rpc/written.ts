/* The client as users get it: every function that they pass may return a promise instead of an Effect. */
import { Effect } from "effect"
import type { HookResult, HookValue, SourceError, SourceOutcome, SourceRun } from "../../../core/plugin/index.ts"
import { effectOf, thrownText, immediate, SourceRefused } from "../../../core/plugin/index.ts"
import type { RpcClient } from "./client.ts"
import type { Start } from "./config.ts"
import type { NodeConfig } from "./endpoints.ts"
import { RpcFailure } from "./errors.ts"
import type { ChainCheck, Choice, Nodes, RpcNode } from "./nodes.ts"
import * as source from "./source.ts"
import * as start from "./start.ts"
import type { Dialect } from "./transport.ts"

type Failure = RpcFailure | SourceRefused
type Ask<Of, A> = (of: Of) => HookResult<A, unknown>

/**
 * Runs a plugin's read. Any error but an `RpcFailure` or a `SourceRefused` counts as a bad answer, so the next node is
 * asked.
 */
const reading = <A, E>(hook: string, read: () => HookResult<A, unknown, unknown>): Effect.Effect<A, E | RpcFailure> =>
  Effect.mapError(effectOf(hook, read), (error) =>
    error instanceof RpcFailure || error instanceof SourceRefused
      ? (error as E)
      : new RpcFailure({ kind: "malformed", reason: `${hook} failed: ${thrownText(error)}` }),
  )

const asking =
  <Of, A>(hook: string, ask: Ask<Of, A>) =>
  (of: Of) =>
    reading<A, RpcFailure>(hook, () => ask(of))

/** The Effect of a read. It runs with the services of its caller, whose type must require them. */
const valueOf = <A>(hook: string, read: HookValue<A, unknown, unknown>): Effect.Effect<A, Failure> =>
  reading<A, Failure>(hook, typeof read === "function" ? read : () => read)

export interface WrittenChainCheck extends Omit<ChainCheck, "identify" | "head"> {
  readonly identify: Ask<RpcClient, string | number>
  readonly head: Ask<RpcClient, number>
}

/** `Nodes` that may also be asked with `async` functions. */
export interface ConnectedNodes extends Nodes {
  readonly use: <A>(ask: Ask<RpcNode, A>, choice?: Choice) => Effect.Effect<A, Failure>
  readonly on: <A>(node: RpcNode, ask: Ask<RpcNode, A>) => Effect.Effect<A, RpcFailure>
  readonly consult: ConnectedNodes["on"]
}

/**
 * Makes `over` inherit what it lacks from `base`, and returns it. Unlike a spread, this keeps the methods of a class
 * instance.
 */
const overriding = <A extends object, B extends object>(base: A, over: B): Omit<A, keyof B> & B =>
  Object.setPrototypeOf(over, base)

/**
 * Makes the nodes of a config that has `nodeFields`, with batched requests, rate limits and failover. Nothing is sent yet, so
 * call it in `make`. Validate each response inside the callback of `nodes.use`, so that a bad one makes it try the next node.
 */
export const connectNodes = (config: NodeConfig, dialect: Dialect, chain: WrittenChainCheck) => {
  const checked = {
    classify: (error) => immediate("classify", dialect.classify(error)),
    ...(dialect.parse && { parse: (body) => immediate("parse", dialect.parse!(body)) }),
    ...(dialect.spansBlocks && { spansBlocks: (call) => immediate("spansBlocks", dialect.spansBlocks!(call)) }),
  } satisfies Partial<Dialect>
  const check: ChainCheck = overriding(chain, {
    identify: asking<RpcClient, string | number>("identify", (client) => chain.identify(client)),
    head: asking<RpcClient, number>("head", (client) => chain.head(client)),
  })
  return Effect.map(source.connectNodes(config, overriding(dialect, checked), check), (nodes): ConnectedNodes => ({
    ...nodes,
    use: (ask, choice) => nodes.use(asking("a read", ask), choice),
    on: (node, ask) => nodes.on(node, asking("a read", ask)),
    consult: (node, ask) => nodes.consult(node, asking("a read", ask)),
  }))
}

/**
 * Retries a read, and gives up after a few attempts. It is for a read that somebody waits for, such as a piece of a
 * scan.
 */
export const retryBriefly = <A, R = never>(read: HookValue<A, unknown, R>): Effect.Effect<A, SourceError, R> =>
  source.retryBriefly(valueOf<A>("a read", read))

/** A source's `run`: repeats `step`, and waits for `intervalMs` when it is idle. A step that fails is reported and tried again. */
export const pollNodes = <R = never>(
  nodes: Pick<Nodes, "list">,
  run: Pick<SourceRun<unknown>, "trouble">,
  intervalMs: number,
  step: HookValue<source.Step, unknown, R>,
  trouble: () => string | null = () => null,
): Effect.Effect<SourceOutcome, SourceRefused, R> =>
  source.pollNodes(nodes, run, intervalMs, valueOf<source.Step>("step", step), () => immediate("trouble", trouble()))

/** Checks the chain of the nodes, and resolves `start` to the cursor before the first block that is watched. */
export const findStart = (
  nodes: Pick<Nodes, "verify">,
  setting: Start,
  reads: {
    readonly earliest: HookValue<number, unknown>
    readonly latest: HookValue<number, unknown>
    readonly hashAt: (block: number) => HookResult<string, unknown>
  },
) =>
  start.findStart(nodes, setting, {
    earliest: valueOf<number>("earliest", reads.earliest),
    latest: valueOf<number>("latest", reads.latest),
    hashAt: (block) => reading<string, Failure>("hashAt", () => reads.hashAt(block)),
  })
