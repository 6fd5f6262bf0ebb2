import { createContext, lazy, Suspense, use, useId } from "react"
import type { Problem } from "../../api/request.ts"
import type { CodeEditorProps } from "./code-editor.tsx"

const CodeEditor = lazy(() => import("./code-editor.tsx"))

/** What all expressions of a monitor share. */
export const Expressions = createContext<Pick<CodeEditorProps, "vocabulary" | "problems" | "isChecked">>({
  vocabulary: undefined,
  problems: [],
  isChecked: false,
})

interface Props extends Pick<CodeEditorProps, "value" | "onChange" | "example" | "isDocument"> {
  readonly path: Problem["path"]
  readonly label: string
  readonly description: string
}

/** A CEL expression, with completion and with its problems under the wrong words, or a document. */
export const ExpressionField = ({ path, label, description, ...props }: Props) => {
  const id = useId()
  const shared = use(Expressions)
  const problems = shared.problems.filter((problem) => problem.path === path)
  return (
    <div className="field">
      {/* oxlint-disable-next-line jsx-a11y/click-events-have-key-events, jsx-a11y/no-noninteractive-element-interactions -- `for` cannot name an editor */}
      <label id={`${id}-label`} className="label" onClick={() => document.getElementById(id)?.focus()}>
        {label}
      </label>
      <Suspense fallback={<div className="input code">{props.value}</div>}>
        <CodeEditor {...props} {...shared} id={id} problems={problems} />
      </Suspense>
      <span id={`${id}-hint`} className="hint">
        {description}
      </span>
      <div id={`${id}-error`} className="field-error" aria-live="polite">
        {problems.map(({ message }, i) => (
          <div key={i}>{message}</div>
        ))}
      </div>
    </div>
  )
}
