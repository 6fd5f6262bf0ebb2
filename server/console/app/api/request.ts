import { print } from "@0no-co/graphql.web"
import type { Document } from "./graphql.ts"
import { authorization } from "./token.ts"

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

/** Sends a query or mutation. It rejects with an `ApiError`, also for a partial result. */
export const request = async <Result, Variables>(
  document: Document<Result, Variables>,
  variables: NoInfer<Variables>,
  signal?: AbortSignal,
): Promise<Result> => {
  const response = await fetch(ENDPOINT, {
    method: "POST",
    headers: { "content-type": "application/json", ...session.credentials(authorization()) },
    body: JSON.stringify({ query: print(document), variables }),
    signal,
  }).catch((cause: unknown) => {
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
