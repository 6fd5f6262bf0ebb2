import { gzipSync } from "node:zlib"
import { Effect } from "effect"
import { type Answer, type Arrived, respond, startReceiver } from "../../../support/receiver.ts"

interface Call {
  readonly id: number
  readonly method: string
  readonly params: ReadonlyArray<number>
}

/** `text` is a result as JSON. */
type Reply = { readonly text: string } | { readonly code: number; readonly message: string }

export const result = (value: unknown): Reply => ({ text: JSON.stringify(value) })

/** A node of a chain that is not EVM. Like Bitcoin's, it sends the error of a single call with HTTP 500 or 404. */
export const ledgerNode = Effect.fnUntraced(function* ({ chain = "main", height = 10 } = {}) {
  const receiver = yield* startReceiver()
  const node = {
    url: receiver.origin,
    requests: receiver.requests,
    chain,
    height,
    /** The `user:password` that it demands. */
    login: null as string | null,
    /** Replaces a reply. */
    fault: (_call: Call): Reply | undefined => undefined,
    /** The size of each request with this method. */
    sizes: (method: string) =>
      receiver.requests
        .map(({ body }): ReadonlyArray<Call> => [JSON.parse(String(body))].flat())
        .filter(([call]) => call!.method === method)
        .map(({ length }) => length),
    always: receiver.always,
  }

  const reply = ({ method, params: [number = 0] }: Call): Reply => {
    if (method === "getChain") return result(node.chain)
    if (method === "getHeight") return result(node.height)
    if (method !== "getBlock") return { code: -32601, message: "Method not found" }
    if (number > node.height) return { code: -8, message: "Block height out of range" }
    return result({ height: number, hash: `${chain}${number}`, time: number * 1000 })
  }

  receiver.always(({ body, headers }: Arrived): Answer => {
    if (node.login !== null && headers["authorization"] !== `Basic ${btoa(node.login)}`) return respond(401)
    const sent: Call | Array<Call> = JSON.parse(String(body))
    let status = 200
    const items = [sent].flat().map((call) => {
      const given = node.fault(call) ?? reply(call)
      if ("text" in given) return `{"result":${given.text},"error":null,"id":${call.id}}`
      if (!Array.isArray(sent)) status = given.code === -32601 ? 404 : 500
      return JSON.stringify({ result: null, error: given, id: call.id })
    })
    const text = Array.isArray(sent) ? `[${items.toReversed()}]` : items[0]!
    return headers["accept-encoding"] === "gzip"
      ? respond(status, { headers: { "content-encoding": "gzip" }, body: gzipSync(text) })
      : respond(status, { body: text })
  })
  return node
})
