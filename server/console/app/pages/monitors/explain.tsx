import { useState } from "react"
import { Link } from "wouter"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { useParameters } from "../../shell/location.ts"
import { paths } from "../../shell/paths.ts"
import { Button } from "../../ui/button.tsx"
import { factsOf } from "../../ui/entries.tsx"
import { Form, TextField } from "../../ui/fields.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Facts, Section } from "../../ui/page.tsx"
import { Pager, usePaging } from "../../ui/pager.tsx"
import { counted, visible } from "../../ui/values.tsx"
import { subjectOf } from "./subject.ts"
import { DeliveryStates, VerdictBadge } from "./verdict.tsx"

const EXPLAIN = graphql(`
  query Explain($monitor: ID!, $transaction: String, $block: BigInt) {
    explain(monitor: $monitor, transaction: $transaction, block: $block) {
      verdict
      text
      summary
      event
      matchId
      deliveries {
        sink
        state
        reason
        actions {
          action
          kind
          state
          reason
        }
        retraction {
          state
        }
      }
    }
  }
`)

type Explanation = ResultOf<typeof EXPLAIN>["explain"][number]

const Verdict = ({ monitor, explanation }: { readonly monitor: string; readonly explanation: Explanation }) => {
  const { verdict, text, summary, event, matchId, deliveries } = explanation
  return (
    <li>
      <div className="row spread">
        <VerdictBadge verdict={verdict} matchId={matchId} />
        {matchId !== null && <Link href={paths.match(matchId)}>Open the match</Link>}
      </div>
      <p>{visible(text)}</p>
      {summary !== null && <p className="muted">{visible(summary)}</p>}
      <DeliveryStates monitor={monitor} deliveries={deliveries} />
      {event !== null && (
        <details>
          <summary>Event</summary>
          <Facts items={factsOf(event)} />
        </details>
      )}
    </li>
  )
}

const PAGE = 20

const Verdicts = ({ monitor, all }: { readonly monitor: string; readonly all: ReadonlyArray<Explanation> }) => {
  const paging = usePaging({ length: all.length })
  const start = Number(paging.cursor)
  const events = all.filter(({ event }) => event !== null).length
  const matched = all.filter(({ matchId }) => matchId !== null).length
  return (
    <>
      <Pager paging={paging} next={all.length > start + PAGE ? String(start + PAGE) : null}>
        {counted(events, "event")}, {counted(matched, "match", "matches")}
      </Pager>
      <ul className="panel monitors-verdicts" aria-label="Verdicts">
        {all.slice(start, start + PAGE).map((explanation, i) => (
          <Verdict key={start + i} monitor={monitor} explanation={explanation} />
        ))}
      </ul>
    </>
  )
}

export const Explain = ({ monitor }: { readonly monitor: string }) => {
  const [{ transaction, block }, setParameters] = useParameters()
  const asked = transaction || block || ""
  const subject = subjectOf(asked)
  // A draft holds until the URL asks something else.
  const [draft, setDraft] = useState<{ readonly asked: string; readonly text: string; readonly isSent?: true }>()
  const { text, isSent } = draft?.asked === asked ? draft : { text: asked, isSent: asked !== "" }
  const query = useApi(EXPLAIN, { monitor, ...subject }, { once: true, enabled: subject !== null })
  const submit = () => {
    const next = subjectOf(text)
    setDraft(next === null ? { asked, text, isSent: true } : undefined)
    if (next === null) return
    if ((next.transaction ?? next.block) === asked) void query.refetch()
    else setParameters({ transaction: null, block: null, ...next })
  }
  return (
    <Section title="Why did this transaction not fire?">
      <Form onSubmit={submit}>
        <TextField
          label="Transaction or block"
          isLabelHidden
          isCode
          placeholder="Transaction hash, explorer link or block number"
          value={text}
          onChange={(value) => setDraft({ asked, text: value })}
          error={
            isSent && subjectOf(text) === null ? "Paste a transaction's hash or link, or a block's number." : undefined
          }
          action={
            <Button type="submit" isPending={query.isFetching}>
              Explain
            </Button>
          }
        />
      </Form>
      {subject !== null && (
        <Loaded query={query}>{({ explain }) => <Verdicts key={asked} monitor={monitor} all={explain} />}</Loaded>
      )}
    </Section>
  )
}
