import { useMutation } from "@tanstack/react-query"
import { graphql } from "../../api/graphql.ts"
import { request } from "../../api/request.ts"
import { Button } from "../../ui/button.tsx"
import { Notice } from "../../ui/notice.tsx"
import { visible } from "../../ui/values.tsx"

const CHECK = graphql(`
  mutation CheckSink($id: ID!) {
    trial: checkSink(id: $id) {
      result
      reason
    }
  }
`)

const TEST = graphql(`
  mutation TestSink($id: ID!) {
    trial: testSink(id: $id) {
      result
      reason
    }
  }
`)

const TONES = { GOOD: "good", REFUSED: "bad", UNKNOWN: "neutral" } as const

const TITLES = {
  check: { GOOD: "The credentials work", REFUSED: "The check failed", UNKNOWN: "The check cannot tell" },
  test: { GOOD: "The test message was sent", REFUSED: "The test failed", UNKNOWN: "The test may not have arrived" },
}

/** The buttons that check and test a sink, and the notice with the last outcome. */
export const useTrials = (id: string, hasTest: boolean, isFailing: boolean) => {
  const { mutate, isPending, variables, data, error } = useMutation({
    mutationFn: (kind: "check" | "test") => request(kind === "check" ? CHECK : TEST, { id }),
  })
  const button = (kind: "check" | "test", label: string) => (
    <Button isPending={isPending && variables === kind} onPress={() => mutate(kind)}>
      {label}
    </Button>
  )
  const buttons = (
    <>
      {button("check", "Check")}
      {hasTest && button("test", "Send a test")}
    </>
  )
  const outcome = error ? (
    <Notice tone="bad" title={`The ${variables} did not run`}>
      {error.message}
    </Notice>
  ) : (
    data && (
      <Notice tone={TONES[data.trial.result]} title={TITLES[variables][data.trial.result]}>
        {visible(data.trial.reason ?? "")}
        {data.trial.result === "GOOD" && isFailing && (
          <p>The sink counts as failing until its next delivery succeeds.</p>
        )}
      </Notice>
    )
  )
  return { buttons, outcome }
}
