import { useState } from "react"
import { useLocation } from "wouter"
import { graphql } from "../../api/graphql.ts"
import { useApi, useChange } from "../../api/queries.ts"
import { ApiError, type Problem, request } from "../../api/request.ts"
import { paths } from "../../shell/paths.ts"
import { Button } from "../../ui/button.tsx"
import { ConfirmButton } from "../../ui/dialog.tsx"
import { NEW, problemsOf, Refusal, SeedDialog } from "../../ui/editing.tsx"
import { focusUnreadable, Form } from "../../ui/fields.tsx"
import { Notice } from "../../ui/notice.tsx"
import { toast } from "../../ui/toast.tsx"
import { BacktestSection } from "./backtest.tsx"
import { forTrying, isTyped, useCheck } from "./check.ts"
import { DraftFields, FIELDS } from "./draft-fields.tsx"
import { type Draft, draftOf, inputOf, matchingOf, type MonitorInput, revisionOf } from "./draft.ts"
import { ExpressionField, Expressions } from "./expression-field.tsx"
import { useKeptDraft } from "./kept-draft.ts"
import { PreviewSection } from "./preview.tsx"
import { useBacktest } from "./run-backtest.ts"
import type { Sources } from "./sources.ts"
import { staleNumbers } from "./stale-numbers.ts"
import { readDraft, useWritten } from "./yaml.ts"
import "./editor.css"

export const SAVE = graphql(`
  mutation SaveMonitor($input: MonitorInput!) {
    putMonitor(input: $input) {
      id
    }
  }
`)

const SEED = graphql(`
  query DraftSeed($input: MonitorInput!) {
    seedYaml: monitorSeedYaml(input: $input)
  }
`)

const DraftSeed = ({ input, onClose }: { readonly input: MonitorInput; readonly onClose: () => void }) => (
  <SeedDialog kind="MONITOR" id={input.id} query={useApi(SEED, { input }, { once: true })} onClose={onClose} />
)

const refusal = (problems: ReadonlyArray<Problem>) => new ApiError({ message: "", extensions: { problems } })

const NO_ID: Problem = { path: "id", message: "Give the monitor a title or an id." }

interface Props {
  readonly sources: Sources
  /** The name under which an unsaved draft is kept. */
  readonly name: string
  /** What to start from. For a stored monitor, it has the `ifRevision`. */
  readonly initial: MonitorInput
}

export const Editor = ({ sources, name, initial }: Props) => {
  const [, navigate] = useLocation()
  const { draft, start, isRestored, change, forget, startAgain } = useKeptDraft(name, () => draftOf(initial))
  const { input, problems: unreadable } = useWritten(draft)
  const { yaml } = draft
  const { ifRevision = NEW } = draft.base
  const isStored = ifRevision !== NEW
  const check = useCheck(input)
  const save = useChange(SAVE)
  const backtests = useBacktest()
  const [isUsed, setUsed] = useState(isStored)
  const [refused, setRefused] = useState<ApiError | null>(null)
  const [copied, setCopied] = useState<MonitorInput>()

  const checked = check.problems.filter(({ path }) => !unreadable.some((problem) => problem.path === path))
  const live = [...unreadable, ...checked.filter((problem) => isUsed || isTyped(input, problem))]
  const ofRefusal = problemsOf(refused).filter(({ path }) => !live.some((problem) => problem.path === path))
  const edit = (changed: Partial<Draft>) => (setRefused(null), change(changed))
  const restart = () => (setRefused(null), startAgain())

  /** Runs a step, unless the API could not be told all of the draft. */
  const attempt = (step: (written: MonitorInput) => unknown, { needsId = true } = {}) => {
    setUsed(true)
    readDraft(draft)
      .then((written) => {
        const problems = needsId && written.input.id === "" ? [...written.problems, NO_ID] : written.problems
        setRefused(problems.length > 0 ? refusal(problems) : null)
        return problems.length === 0 && step(written.input)
      })
      .catch(setRefused)
  }
  const toYaml = async (written: MonitorInput) => {
    const { seedYaml } = await request(SEED, { input: { ...written, id: forTrying(written).id } })
    edit({ yaml: { text: seedYaml, first: seedYaml } })
  }
  const switchView = () => {
    if (yaml === null) attempt(toYaml, { needsId: false })
    else if (yaml.text === yaml.first) edit({ yaml: null })
    else attempt((written) => edit(draftOf(written)))
  }
  const submit = (written: MonitorInput) =>
    save.mutate(
      { input: { ...written, ifRevision } },
      {
        onError: setRefused,
        onSuccess: ({ putMonitor: { id } }) => {
          forget()
          toast(`The monitor ${id} is saved.`)
          navigate(paths.monitor(id))
        },
      },
    )

  const isRematched = isStored && revisionOf(input) !== revisionOf(inputOf(draftOf(initial)).input)
  const stale = staleNumbers(initial, input)
  const isOutdated = backtests.backtest !== undefined && matchingOf(backtests.backtest.input) !== matchingOf(input)
  const discard = (
    <ConfirmButton label="Discard the draft" question="Discard the draft?" onConfirm={async () => restart()}>
      What you have not saved is lost.
    </ConfirmButton>
  )
  return (
    <div className="editor">
      {isRestored && (
        <Notice tone="neutral" action={discard}>
          This is the draft that you left without saving.
        </Notice>
      )}
      {isStored && initial.ifRevision !== ifRevision && refused === null && !save.isPending && (
        <Notice tone="warning" title="Someone else has changed this monitor" action={!isRestored && discard}>
          This draft is of the earlier definition, so saving it will be refused.
        </Notice>
      )}
      <Form onSubmit={() => attempt(submit)}>
        <div className="editor-main">
          <div className="editor-view">
            <Button onPress={({ target }) => focusUnreadable(target.closest("form")!) || switchView()}>
              {yaml === null ? "Edit as YAML" : "Edit in the form"}
            </Button>
          </div>
          {yaml !== null ? (
            <Expressions value={{ vocabulary: undefined, problems: [...live, ...ofRefusal], isChecked: true }}>
              <ExpressionField
                path="yaml"
                label="Definition in YAML"
                description="As in a seed file. Comments are not saved."
                example=""
                isDocument
                value={yaml.text}
                onChange={(text) => edit({ yaml: { ...yaml, text } })}
              />
            </Expressions>
          ) : (
            <DraftFields
              key={start}
              {...{ sources, draft, input, isStored }}
              onChange={edit}
              problems={[...live, ...ofRefusal]}
              isChecked={check.isCurrent || refused !== null}
            />
          )}
        </div>
        <div className="editor-side">
          <BacktestSection
            backtest={backtests.backtest}
            isOutdated={isOutdated}
            onStart={(range) => attempt((written) => backtests.start(forTrying(written), range), { needsId: false })}
            onCancel={backtests.cancel}
          />
          <PreviewSection backtest={backtests.backtest} valid={check.valid} />
        </div>
        <div className="editor-end stack">
          {check.error && (
            <Notice tone="warning" title="The draft could not be checked">
              {check.error.message}
            </Notice>
          )}
          {check.warning !== null && (
            <Notice tone="warning" title="This may be a mistake">
              {check.warning}
            </Notice>
          )}
          {stale.length > 0 && (
            <Notice tone="warning" title={`Its title or message still says ${stale.join(" and ")}`}>
              You have changed that under “When it fires”. Correct the text too, or its messages will state the old
              limit.
            </Notice>
          )}
          {isRematched && (
            <Notice tone="neutral" title="This edit changes what the monitor matches">
              It holds from the next block, and earlier matches stay.
              {initial.gate && " The gate starts again: held hits are dropped, and open alerts resolve."}
            </Notice>
          )}
          <Refusal error={refused} fields={yaml === null ? FIELDS : ["yaml"]} onReload={restart} />
          <div className="row">
            <Button type="submit" variant="primary" isPending={save.isPending}>
              {isStored ? "Save" : "Create monitor"}
            </Button>
            <Button onPress={({ target }) => focusUnreadable(target.closest("form")!) || attempt(setCopied)}>
              Copy YAML
            </Button>
            {yaml !== null && !isRestored && discard}
          </div>
        </div>
      </Form>
      {copied && <DraftSeed input={copied} onClose={() => setCopied(undefined)} />}
    </div>
  )
}
