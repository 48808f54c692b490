import { useState } from 'preact/hooks'
import { getErrorMessage, NoReplyError } from './call.js'
import { capitalizeFirst } from './format.js'
import { refreshAll } from './polling.js'

interface Change<Result> {
  /** Undefined until the call succeeds. */
  readonly result: Result | undefined
  readonly error: string | null
  readonly isBusy: boolean
  readonly run: (send: () => Promise<{ readonly answer: Result }>) => void
}

/** Tracks a change that takes one call, and then refreshes the page and the change's preview. */
export function useChange<Result>(): Change<Result> {
  const [state, setState] = useState<Omit<Change<Result>, 'run'>>({ result: undefined, error: null, isBusy: false })

  const run = async (send: () => Promise<{ readonly answer: Result }>): Promise<void> => {
    setState({ result: undefined, error: null, isBusy: true })
    try {
      setState({ result: (await send()).answer, error: null, isBusy: false })
    } catch (failure) {
      const note =
        failure instanceof NoReplyError ? 'The outcome is unknown, so check the audit log before you try again. ' : ''
      setState({ result: undefined, error: note + capitalizeFirst(getErrorMessage(failure)), isBusy: false })
    }
    refreshAll()
  }

  return { ...state, run: (send) => void run(send) }
}
