import { writeFileSync } from "node:fs"
import { Context, Effect, Layer } from "effect"
import {
  getNamedType,
  getNullableType,
  type GraphQLField,
  type GraphQLInputType,
  isEnumType,
  isInputObjectType,
  isLeafType,
  isListType,
  isNonNullType,
} from "graphql"
import { type Scope, SCOPES } from "../../../server/access/caller.ts"
import { schema } from "../../../server/graphql/schema.ts"
import { GraphqlServer, type GraphqlServerOptions } from "../../../server/http.ts"
import { graphql, type GraphqlError, webSocketClient } from "../../support/graphql.ts"
import { temporaryFolder } from "../../support/process.ts"

export const bearer = (token: string) => ({ authorization: `Bearer ${token}` })

/** The server's URL. Its engine comes from the context. */
export const serve = (options: Partial<GraphqlServerOptions>) =>
  Layer.build(GraphqlServer.layer({ host: "127.0.0.1", port: 0, open: true, closeTimeoutMs: 1_000, ...options })).pipe(
    Effect.map((built) => Context.get(built, GraphqlServer).url),
  )

/** A server with one token for each scope: `read-token` and so on. `subscribe-token` has the monitor "x". */
export const serveScopes = Effect.gen(function* () {
  const tokensFile = `${yield* temporaryFolder}/tokens.json`
  const entries = SCOPES.map((scope) => ({
    name: scope,
    scope,
    token: `${scope}-token`,
    ...(scope === "subscribe" && { monitors: ["x"] }),
  }))
  writeFileSync(tokensFile, JSON.stringify(entries))
  return yield* serve({ tokensFile })
})

export interface Operation {
  readonly query: string
  readonly variables?: Record<string, unknown>
  readonly operationName?: string
}

export interface Answer {
  readonly data?: any
  readonly errors?: ReadonlyArray<GraphqlError>
}

export const openEventStream = (url: string, token: string, operation: Operation): Promise<Response> =>
  fetch(url, {
    method: "POST",
    headers: { ...bearer(token), "content-type": "application/json", accept: "text/event-stream" },
    body: JSON.stringify(operation),
  })

const overWebSocket = async (client: ReturnType<typeof webSocketClient>, payload: Operation): Promise<Answer> => {
  try {
    return (await client.iterate(payload).next()).value
  } catch (errors) {
    return { errors: errors as ReadonlyArray<GraphqlError> }
  } finally {
    await client.dispose()
  }
}

/** Every way to send an operation. Each returns the first result. */
export const transports = {
  http: (url, token, { query, variables }) => graphql(url, query, variables, bearer(token)),
  sse: async (url, token, operation) => {
    const text = await (await openEventStream(url, token, operation)).text()
    return JSON.parse(/^data: (.+)$/m.exec(text)?.[1] ?? text)
  },
  webSocket: (url, token, operation) =>
    overWebSocket(webSocketClient(url, { connectionParams: bearer(token) }), operation),
  webSocketHeader: (url, token, operation) =>
    overWebSocket(webSocketClient(url, { headers: bearer(token) }), operation),
  graphiql: (url, token, operation) => {
    const payload = { ...operation, extensions: { headers: bearer(token) } }
    return overWebSocket(webSocketClient(url), payload)
  },
} satisfies Record<string, (url: string, token: string, operation: Operation) => Promise<Answer>>

export type Field = GraphQLField<unknown, unknown>

export interface RootField {
  readonly kind: "query" | "mutation" | "subscription"
  readonly field: Field
  readonly scope: Scope | undefined
}

export const rootFields: ReadonlyArray<RootField> = (["query", "mutation", "subscription"] as const).flatMap((kind) =>
  Object.values(schema.getRootType(kind as never)!.getFields()).map((field) => ({
    kind,
    field,
    scope: field.extensions["scope"] as Scope | undefined,
  })),
)

const SCALARS: Readonly<Record<string, unknown>> = {
  Int: 1,
  Float: 1,
  BigInt: "1",
  Boolean: true,
  JSON: {},
  DateTime: "2999-01-01T00:00:00Z",
}

/** A value of this type, with its required fields. Every text is "x". */
export const sampleOf = (given: GraphQLInputType): unknown => {
  const type = getNullableType(given)
  if (isListType(type)) return [sampleOf(type.ofType)]
  if (isEnumType(type)) return type.getValues()[0]!.name
  return isInputObjectType(type) ? requiredOf(Object.values(type.getFields())) : (SCALARS[type.name] ?? "x")
}

export const requiredOf = (inputs: ReadonlyArray<{ readonly name: string; readonly type: GraphQLInputType }>) =>
  Object.fromEntries(inputs.filter(({ type }) => isNonNullType(type)).map(({ name, type }) => [name, sampleOf(type)]))

/** The operation that passes its variables to this field. */
export const documentOf = ({ kind, field: { name, args, type } }: RootField, selection = "{ __typename }"): string => {
  const list = (item: (arg: Field["args"][number]) => string) => (args.length === 0 ? "" : `(${args.map(item)})`)
  const call = name + list((arg) => `${arg.name}: $${arg.name}`)
  return `${kind} ${list((arg) => `$${arg.name}: ${arg.type}`)} { ${call} ${isLeafType(getNamedType(type)) ? "" : selection} }`
}
