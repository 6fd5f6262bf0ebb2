import { print } from "@0no-co/graphql.web"
import type { Document } from "./graphql.ts"
import { authorization, hasToken } from "./token.ts"

/** The URL of the GraphQL API. It lies beside the page, whatever its path prefix. */
export const ENDPOINT = new URL("graphql", location.href.split(/[?#]/, 1)[0])

/** What is wrong at one place of an input. `start` and `end` are offsets into an expression. */
export interface Problem {
  readonly path: string
  readonly message: string
  readonly start?: number
  readonly end?: number
}

export interface ResponseError {
  readonly message: string
  readonly extensions?: Partial<Pick<ApiError, "code" | "problems" | "conflict" | "backlog">>
}

export class ApiError extends Error {
  /** The API's code, or UNREACHABLE if the server gave no answer. */
  readonly code: string
  readonly problems: ReadonlyArray<Problem>
  readonly conflict?: "ID_TAKEN" | "STALE_REVISION" | "BACKLOG"
  /** What a refused deletion would drop, such as `keeps 3 dead letters`. */
  readonly backlog?: string

  constructor({ message, extensions }: ResponseError, options?: ErrorOptions) {
    super(message, options)
    this.code = extensions?.code ?? "UNKNOWN"
    this.problems = extensions?.problems ?? []
    this.conflict = extensions?.conflict
    this.backlog = extensions?.backlog
  }
}

const unreachable = (message: string, cause?: unknown) =>
  new ApiError({ message, extensions: { code: "UNREACHABLE" } }, { cause })

/** The header for the token. It is our own, because the browser may need `authorization` for the host's HTTP Basic. */
let tokenHeader = "blockwatcher-authorization"

/**
 * Posts to the API. The server never answers our own header with 401, so that status comes from something that expects the
 * usual one: a host that checks the token too, or a server of 0.9.0.
 */
const post = async (body: string, signal?: AbortSignal): Promise<Response> => {
  const sendIn = (header: string) =>
    fetch(ENDPOINT, {
      method: "POST",
      headers: { "content-type": "application/json", [header]: authorization()["authorization"] ?? "none" },
      body,
      signal,
    })
  const header = tokenHeader
  const response = await sendIn(header)
  if (response.status !== 401 || header === "authorization" || !hasToken()) return response
  const second = await sendIn("authorization")
  if (second.ok) tokenHeader = "authorization"
  return second
}

/** Sends a query or mutation. It rejects with an `ApiError`, also for a partial result. */
export const request = async <Result, Variables>(
  document: Document<Result, Variables>,
  variables: NoInfer<Variables>,
  signal?: AbortSignal,
): Promise<Result> => {
  const response = await post(JSON.stringify({ query: print(document), variables }), signal).catch((cause: unknown) => {
    throw unreachable("The server does not answer.", cause)
  })
  const answer: { data?: Result; errors?: ReadonlyArray<ResponseError> } | null = await response
    .json()
    .catch(() => null)
  if (answer?.errors?.[0] !== undefined) throw new ApiError(answer.errors[0])
  if (answer?.data == null)
    throw unreachable(`The answer was HTTP ${response.status} without a result. Check the proxy.`)
  return answer.data
}
