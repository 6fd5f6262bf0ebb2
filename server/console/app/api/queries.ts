import { print } from "@0no-co/graphql.web"
import {
  keepPreviousData,
  MutationCache,
  notifyManager,
  QueryCache,
  QueryClient,
  useMutation,
  type UseMutationResult,
  useQuery,
  type UseQueryResult,
} from "@tanstack/react-query"
import type { Document } from "./graphql.ts"
import { type ApiError, request } from "./request.ts"

declare module "@tanstack/react-query" {
  interface Register {
    defaultError: ApiError
    queryMeta: { readonly isLive: boolean }
  }
}

/** The key of the query for who the caller is. */
export const CALLER = ["caller"]

/**
 * How long a query may take, so that a frozen server does not leave a page loading for ever. Those that are read once
 * get longer, because some wait for a node.
 */
const TIMEOUT_MS = { live: 20_000, once: 120_000 }

const checkCaller = ({ code }: ApiError): void => {
  if (code === "UNAUTHENTICATED" || code === "FORBIDDEN") {
    void queryClient.invalidateQueries({ queryKey: CALLER }, { cancelRefetch: false })
  }
}

// By default a button becomes pending only after a timer, and a second click can come before that.
notifyManager.setScheduler(queueMicrotask)

export const queryClient: QueryClient = new QueryClient({
  queryCache: new QueryCache({ onError: (error, query) => query.queryKey[0] === CALLER[0] || checkCaller(error) }),
  mutationCache: new MutationCache({ onError: checkCaller }),
  defaultOptions: {
    // A local server can be reached while the browser is offline.
    queries: { retry: false, networkMode: "always", gcTime: 60_000 },
    mutations: { networkMode: "always" },
  },
})

/** Reads the visible live queries again, and the others if the server did not answer them. */
export const refresh = (options?: { readonly cancelRefetch: boolean }): Promise<void> =>
  queryClient.invalidateQueries(
    {
      predicate: ({ meta, state }) =>
        meta?.isLive === true || (state.data === undefined && state.error?.code === "UNREACHABLE"),
    },
    options,
  )

interface QueryOptions {
  /** Also reads it again at this interval, in ms, while the page is visible. For numbers that no change announces. */
  readonly everyMs?: number
  /** Reads it only once. For what spends a node's quota, and for what a form starts from. */
  readonly once?: boolean
  readonly enabled?: boolean
  /** Shows the earlier result while that of new variables loads, as for a search. */
  readonly keepPrevious?: boolean
}

/** Runs a query, and runs it again after each mutation and each change on the server. Show it with `Loaded`. */
export const useApi = <Result, Variables>(
  document: Document<Result, Variables>,
  variables: NoInfer<Variables>,
  { everyMs, once = false, enabled, keepPrevious = false }: QueryOptions = {},
): UseQueryResult<Result> =>
  useQuery({
    queryKey: [print(document), variables, once],
    queryFn: ({ signal }) =>
      request(document, variables, AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_MS[once ? "once" : "live"])])),
    enabled,
    meta: { isLive: !once },
    ...(once ? { staleTime: Infinity, gcTime: 0 } : { refetchInterval: everyMs }),
    ...(keepPrevious && { placeholderData: keepPreviousData }),
  })

/** A mutation. It is pending until the page shows its effect. */
export const useChange = <Result, Variables>(
  document: Document<Result, Variables>,
): UseMutationResult<Result, ApiError, Variables> =>
  useMutation({ mutationFn: (variables) => request(document, variables), onSettled: () => refresh() })
