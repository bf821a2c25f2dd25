import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { SignIn as Keys } from '../data/api.ts';
import { asApiError, request, type ApiError } from '../data/http.ts';
import { Field, submitting } from '../parts/fields.tsx';
import { Heading } from '../parts/layout.tsx';
import { Failure } from '../parts/notices.tsx';
import { Brand } from './brand.tsx';

export function SignIn(): VNode {
  const [failure, setFailure] = useState<ApiError | null>(null);
  function signIn(field: (name: string) => string): void {
    const body: Keys = { accessKey: field('accessKey'), secretKey: field('secretKey') };
    request({ method: 'POST', path: 'session', body }).then(
      () => location.reload(),
      (error: unknown) => setFailure(asApiError(error)),
    );
  }
  return (
    <main class="sign-in">
      <Brand />
      <form class="card padded stack" onSubmit={submitting(signIn)}>
        <Heading
          title="Sign in"
          about="With the keys of a user of the cluster. You can do what its policies allow."
        />
        <Field label="User (access key)">
          <input name="accessKey" autocomplete="username" autocapitalize="off" required autofocus />
        </Field>
        <Field label="Secret key">
          <input name="secretKey" type="password" autocomplete="current-password" required />
        </Field>
        {failure !== null && <Failure error={failure} />}
        <button class="primary">Sign in</button>
      </form>
    </main>
  );
}
