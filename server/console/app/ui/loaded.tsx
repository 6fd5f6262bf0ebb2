import type { UseQueryResult } from "@tanstack/react-query"
import type { ReactNode } from "react"
import { connection } from "../api/follow.ts"
import { useStore } from "../api/store.ts"
import { Button } from "./button.tsx"
import { Notice } from "./notice.tsx"

export const Loading = () => (
  <p className="loading" role="status">
    Loading…
  </p>
)

/** Shows a query's result, or why there is none. A result that could not be read again stays, and says so. */
export const Loaded = <Data,>({
  query: { data, error, refetch, isFetching },
  children,
}: {
  readonly query: Pick<UseQueryResult<Data>, "data" | "error" | "isFetching"> & { readonly refetch: () => unknown }
  readonly children: (data: Data) => ReactNode
}) => {
  // The page then has one notice for all of its queries.
  const isExplained = useStore(connection) === "lost" && data !== undefined && error?.code === "UNREACHABLE"
  const retry = (
    <Button onPress={() => void refetch()} isPending={isFetching}>
      Try again
    </Button>
  )
  return (
    <>
      {error !== null && !isExplained && (
        <Notice tone="bad" title={data === undefined ? "This could not be read" : "This is out of date"} action={retry}>
          {error.message}
        </Notice>
      )}
      {data === undefined ? error === null && <Loading /> : children(data)}
    </>
  )
}
