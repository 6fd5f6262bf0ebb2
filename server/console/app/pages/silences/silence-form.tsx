import { useState } from "react"
import { useLocation } from "wouter"
import type { ResultOf } from "../../api/graphql.ts"
import { useApi, useChange } from "../../api/queries.ts"
import { useParameters } from "../../shell/location.ts"
import { paths } from "../../shell/paths.ts"
import { Button, LinkButton } from "../../ui/button.tsx"
import { Question } from "../../ui/dialog.tsx"
import { CopyAsSeed, NEW, problemsOf, Refusal, SeedNotice } from "../../ui/editing.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Checkbox, Form, TextField } from "../../ui/fields.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Page } from "../../ui/page.tsx"
import { errorAt, problemsUnder } from "../../ui/problems.ts"
import { Fold } from "../../ui/schema-form/fold.tsx"
import { formatLocalTime } from "../../ui/time-field.tsx"
import { toast } from "../../ui/toast.tsx"
import { useNow } from "../../ui/values.tsx"
import { IdCheckboxes, MatchFields, SelectedNow } from "../routes/match-fields.tsx"
import {
  destinationsOf,
  EVERY_MONITOR,
  idsOf,
  type Matcher,
  MatchInWords,
  Names,
  orNull,
  selectsAll,
} from "../routes/match.tsx"
import { DEFAULT_END, type End, EndField, timeOf } from "./end-field.tsx"
import { KeysField } from "./keys-field.tsx"
import { DESTINATIONS, PUT_SILENCE, SILENCES } from "./operations.ts"

type Silence = ResultOf<typeof SILENCES>["silences"][number]

/** Such as `vault-paused-k3x9q1`, which says something in the audit log and in warnings. */
const newId = ({ monitors, networks }: Matcher): string => {
  const subject = /[a-z\d][\w.-]{0,99}/i.exec((monitors ?? networks)?.[0] ?? "")?.[0] ?? "silence"
  return `${subject}-${Math.random().toString(36).slice(2, 8)}`
}

interface Draft {
  readonly match: Matcher
  readonly sinks: ReadonlyArray<string>
  readonly until: number
}

const Sentence = ({ match, sinks, until }: Draft) => (
  <p className="lead">
    {sinks.length === 0 ? (
      "No destination gets a message"
    ) : (
      <>
        <Names names={sinks} /> {sinks.length === 1 ? "gets" : "get"} no message
      </>
    )}{" "}
    from {selectsAll(match) ? "any monitor" : <MatchInWords match={match} />} until{" "}
    {Number.isNaN(until) ? "the time that you choose" : <strong>{formatLocalTime(until)}</strong>}.
  </p>
)

interface Props {
  readonly stored?: Silence
  readonly initial: Matcher
  readonly onReload?: () => void
}

const SilenceForm = ({ stored, initial, onReload }: Props) => {
  const [, navigate] = useLocation()
  const [match, setMatch] = useState(initial)
  const [sinks, setSinks] = useState<ReadonlyArray<string>>(idsOf(stored?.sinks ?? []))
  const [end, setEnd] = useState<End>(stored ? 0 : DEFAULT_END)
  const [comment, setComment] = useState(stored?.comment ?? "")
  const [wantsFaults, setFaults] = useState(stored?.faults ?? false)
  // A fault has no key.
  const faults = wantsFaults && match.keys === null
  const [endError, setEndError] = useState<string>()
  const [isAsking, setAsking] = useState(false)
  const destinations = useApi(DESTINATIONS, {})
  const put = useChange(PUT_SILENCE)
  const problems = problemsOf(put.error)
  const storedEnd = stored && Date.parse(stored.until)
  const now = useNow()
  const draft = { match, sinks, until: timeOf(end, storedEnd ?? now) }

  const save = () => {
    setAsking(false)
    const until = timeOf(end, storedEnd ?? Date.now())
    const input = {
      id: stored?.id ?? newId(match),
      match,
      sinks: orNull(sinks),
      until: new Date(until).toISOString(),
      comment: comment.trim() || null,
      faults: faults || null,
      ifRevision: stored?.revision ?? NEW,
    }
    put.mutate(
      { input },
      {
        onSuccess: ({ putSilence: { warning } }) => {
          if (warning !== null && match.keys !== null) toast(`Saved, but check it: ${warning}.`, "bad")
          else toast(`Silenced until ${formatLocalTime(until)}.`)
          navigate(paths.silences())
        },
      },
    )
  }
  const submit = () => {
    if (!(draft.until > now)) setEndError("Choose a date and time in the future.")
    else if (selectsAll(match)) setAsking(true)
    else save()
  }

  const selection = (
    <>
      <MatchFields value={match} onChange={setMatch} problems={problemsUnder(problems, "match")} />
      <KeysField
        initial={match.keys}
        error={errorAt(problemsUnder(problems, "match"), "keys")}
        onChange={(keys) => setMatch({ ...match, keys })}
      />
      <Loaded query={destinations}>
        {(all) => (
          <IdCheckboxes
            label="Only these destinations"
            description={
              destinationsOf(all).length === 0 ? "There is no destination yet." : "With none ticked, all are silenced."
            }
            error={errorAt(problems, "sinks")}
            ids={destinationsOf(all)}
            values={sinks}
            onChange={setSinks}
          />
        )}
      </Loaded>
      {match.keys === null && (
        <Checkbox isSelected={faults} onChange={setFaults}>
          Also hold faults, such as a node that does not answer
        </Checkbox>
      )}
    </>
  )
  // Someone who comes from a message sees only the duration and the button, on one screen of a phone.
  const isChosen = !selectsAll(initial)
  const summary = (
    <div className="rule-summary">
      <Sentence {...draft} />
      <SelectedNow match={match} />
      <p className="muted">
        Only destinations are silenced: webhooks and other sinks get every match. What was already sent is still
        resolved or retracted. {faults ? "Messages about faults are held too." : "Messages about faults are not held."}
      </p>
    </div>
  )
  return (
    <Form onSubmit={submit}>
      <SeedNotice seed={stored?.seed} />
      {isChosen ? summary : selection}
      <EndField
        stored={storedEnd}
        value={end}
        onChange={(value) => (setEnd(value), setEndError(undefined))}
        error={endError ?? errorAt(problems, "until")}
      />
      <TextField
        label="Comment"
        placeholder="Optional: why, and who is on it"
        error={errorAt(problems, "comment")}
        value={comment}
        onChange={setComment}
      />
      {isChosen ? (
        <Fold title="Change what is silenced" isNeeded={!!(errorAt(problems, "match") ?? errorAt(problems, "sinks"))}>
          {selection}
        </Fold>
      ) : (
        summary
      )}
      <Refusal error={put.error} fields={["match", "sinks", "until", "comment"]} onReload={onReload} />
      <div className="row silence-submit">
        <Button type="submit" variant="primary" isPending={put.isPending}>
          {stored ? "Save" : "Silence"}
        </Button>
        <LinkButton href={paths.silences()}>Cancel</LinkButton>
      </div>
      {isAsking && (
        <Question
          title="Silence every monitor?"
          label="Silence every monitor"
          onConfirm={save}
          onClose={() => setAsking(false)}
        >
          <Sentence {...draft} />
          <p>
            That includes critical monitors, and those that are added later.
            {faults && " Messages about faults are held too."}
          </p>
        </Question>
      )}
    </Form>
  )
}

const PARENT = { href: paths.silences(), title: "Silences" }

export const NewSilence = () => {
  const [{ monitor, network, key }] = useParameters()
  const initial = {
    ...EVERY_MONITOR,
    monitors: monitor ? [monitor] : null,
    networks: network ? [network] : null,
    keys: key ? [key] : null,
  }
  return (
    <Page title="New silence" parent={PARENT}>
      <SilenceForm key={JSON.stringify(initial)} initial={initial} />
    </Page>
  )
}

export const EditSilence = ({ id }: { readonly id: string }) => {
  const query = useApi(SILENCES, {}, { once: true })
  const stored = query.data?.silences.find((silence) => silence.id === id)
  return (
    <Page title={`Edit ${id}`} parent={PARENT} actions={stored?.seed && <CopyAsSeed kind="SILENCE" id={id} />}>
      <Loaded query={query}>
        {() =>
          stored ? (
            <SilenceForm
              key={stored.revision}
              stored={stored}
              initial={stored.match}
              onReload={() => void query.refetch()}
            />
          ) : (
            <Empty title="There is no such silence">It may have expired, or someone has ended it.</Empty>
          )
        }
      </Loaded>
    </Page>
  )
}
