package frameworks

// pythonApplications are those of the Python SDK.
var pythonApplications = []application{
	pythonApplication("python-django", "serve_django.py", "URLCONF=django_views"),
	pythonApplication("python-django-async", "serve_django.py", "URLCONF=django_async_views"),
	pythonApplication("python-django-rest-framework", "serve_django.py", "URLCONF=rest_views"),
	pythonApplication("python-fastapi", "fastapi_sync.py"),
	pythonApplication("python-fastapi-async", "fastapi_async.py"),
	pythonApplication("python-fastapi-psycopg", "fastapi_psycopg.py"),
}

func pythonApplication(name, file string, env ...string) application {
	return application{
		name:    name,
		dir:     "clients/remit-python",
		prepare: []string{"make", "install"},
		command: []string{".venv/bin/python", "tests/frameworks/" + file},
		env:     env,
	}
}
