import type { MethodAnswer, View } from "./methods.ts"

/** A call that a node was sent. */
export interface RpcCall {
  readonly method: string
  readonly params: ReadonlyArray<any>
}

/** Replaces the normal response: a custom HTTP response, a closed connection, or no response at all. */
export type Refusal =
  | { readonly http: { readonly status: number; readonly body: string; readonly headers?: Record<string, string> } }
  | "drop"
  | "hang"

/** One JSON-RPC response object. */
export interface Item {
  readonly jsonrpc: "2.0"
  readonly id: unknown
  readonly result?: unknown
  readonly error?: unknown
}

/** What a subscription sends. */
export interface Notification {
  readonly jsonrpc: "2.0"
  readonly method: "eth_subscription"
  readonly params: { readonly subscription: string; readonly result: any }
}

/** The socket that notifications go out on. */
export interface Outlet {
  readonly send: (notification: Notification, afterMs?: number) => void
  readonly close: () => void
}

/** A way in which a node fails or returns wrong data. A node's faults are applied in order. */
export interface NodeFault {
  /** The fault's name in the catalog. */
  readonly name: string
  /** A description for the log that follows the node's name: "omits some logs". */
  readonly says: string
  /** Changes the node's view of the chain. */
  readonly view?: (view: View) => View
  /** Replaces or changes the response to one call. */
  readonly answer?: (call: RpcCall, view: View, answer: () => MethodAnswer) => MethodAnswer
  /** Changes the list of responses to one request. */
  readonly items?: (items: ReadonlyArray<Item>) => ReadonlyArray<unknown>
  /** Replaces the serialised response; undefined sends it unchanged. */
  readonly respond?: (calls: ReadonlyArray<RpcCall>, body: string) => Refusal | undefined
  /** Delays each response. */
  readonly delayMs?: number
  /** Refuses WebSocket upgrades with HTTP 403, or never responds to them. */
  readonly upgrade?: "refuse" | "hang"
  /** Intercepts a notification. */
  readonly push?: (notification: Notification, outlet: Outlet) => void
}

/** Applies all faults to a view. */
export const viewThrough = (faults: Iterable<NodeFault>, view: View): View => {
  let seen = view
  for (const fault of faults) seen = fault.view?.(seen) ?? seen
  return seen
}

/** Applies all faults to a call's response. */
export const answerThrough = (
  faults: Iterable<NodeFault>,
  call: RpcCall,
  view: View,
  answer: () => MethodAnswer,
): MethodAnswer => {
  let given = answer
  for (const fault of faults) {
    const before = given
    if (fault.answer !== undefined) given = () => fault.answer!(call, view, before)
  }
  return given()
}

/** Applies all faults to outgoing notifications. */
export const outletThrough = (faults: Iterable<NodeFault>, outlet: Outlet): Outlet => {
  let out = outlet
  for (const { push } of faults) {
    const next = out
    if (push !== undefined) out = { send: (notification) => push(notification, next), close: next.close }
  }
  return out
}
