import { render } from 'preact';
import { App } from './frame/app.tsx';
import { restoreTheme } from './frame/theme-button.tsx';

restoreTheme();
render(<App />, document.getElementById('console') ?? document.body);
